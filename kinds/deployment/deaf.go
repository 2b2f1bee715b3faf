package deployment

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// stepPorts stands for the step that fails in a deaf pod. Its trial fails at once, since it has had its time.
const stepPorts = "ports"

// failDeaf treats some pods as if their readiness probes failed: those with an unproven template that have opened no port in their time,
// although a declared one is usual among the pods with proven templates.
func failDeaf(o *lifecycle.Object, pods []lifecycle.ChildState) {
	if !slices.ContainsFunc(pods, func(p lifecycle.ChildState) bool { return pod.MayBeDeaf(p.Object) }) {
		return
	}

	proven := codec.Decode[status](o.Results[StepPods].Outputs).Proofs.Value
	templates := templatesOfPods(pods)
	var models []service.Opening
	for i, p := range pods {
		if proven.has(templates[i]) {
			models = append(models, pod.Opening(p.Object))
		}
	}
	usual := service.UsualPorts(models)
	isExpected := func(port string) bool { return port != pod.AnyPort && slices.Contains(usual, port) }

	for i, p := range pods {
		if !p.Ready || proven.has(templates[i]) {
			continue
		}
		opening := pod.Opening(p.Object)
		if at := slices.IndexFunc(opening.Closed, isExpected); at >= 0 && opening.IsDeaf() {
			pods[i] = lifecycle.ChildState{Object: p.Object, Settled: p.Settled, Trouble: deafness(opening.Closed[at])}
		}
	}
}

func deafness(port string) lifecycle.StepState {
	const text = "it has not opened its port %s, as the pods before it did; if it needs longer, or no port, give it a readiness probe"
	return lifecycle.StepState{Step: stepPorts, Code: api.ReadinessFailed, Message: fmt.Sprintf(text, port)}
}
