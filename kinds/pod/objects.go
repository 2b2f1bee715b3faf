package pod

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// objectsReads are the fields that the step objects reads.
type objectsReads struct {
	// Spec has only dependsOn, bindsTo and whenStarted.
	Spec    fields.PodSpec
	Restore workload.Restore
}

// objectsOutputs are the outputs of the step objects.
type objectsOutputs struct {
	Objects objectsStatus `path:"status.objects"`
}

// objectsStatus is the state of a pod's requirements.
type objectsStatus struct {
	// Met is true once all are met. It is cleared when the pod stops, so that each start checks them again.
	Met bool `path:"met"`
	// Waits is the key of the first one that is not met.
	Waits string `path:"waits"`
}

func (s objectsStatus) outputs() lifecycle.Outputs { return codec.Encode(objectsOutputs{s}) }

// objects delays a pod's containers until the other objects that it requires are up. This is
// checked only at the start: running containers are not stopped if a required object goes down. A
// pod that is bound to another object also stops with it; see [Bound].
func objects() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopObjects,
		Steps: []lifecycle.Step{{
			Name:       "objects",
			If:         []string{dependsOn, bindsTo},
			RequiredBy: []string{"container"},
			Where:      lifecycle.OnExecutor,
			Reads:      codec.Paths[objectsReads](dependsOn, bindsTo, whenStarted),
			Consults:   []string{ConsultsObjects},
			Outputs:    codec.Paths[objectsOutputs](),
			Timeout:    5 * time.Second,
			Decide:     required,
		}},
	}
}

// ConsultsObjects means, in a step's consults, the objects that its object requires.
const ConsultsObjects = "objects"

const (
	dependsOn   = "spec.dependsOn"
	bindsTo     = "spec.bindsTo"
	whenStarted = "spec.whenStarted"
)

// Required returns the keys of the objects that an object requires, as written. They include those
// that it is bound to.
func Required(f api.Fields) []string {
	return append(slices.Clone(Bound(f)), fields.PodSpec(f).DependsOn()...)
}

// Bound returns the keys of the objects that an object starts and stops with.
func Bound(f api.Fields) []string { return fields.PodSpec(f).BindsTo() }

// Provides reports whether a required object is a pod itself, its parent, or a service that selects it.
func Provides(p, object *lifecycle.Object) bool {
	if object.Key.Kind != "Service" {
		return object.Key == p.Key || object.Key.String() == Owner(p)
	}
	return object.Key.Namespace == p.Key.Namespace && !IsOneOff(p.Fields) &&
		service.Match(object.Fields.Map("spec.select"), maps.Collect(fields.PodSpec(p.Fields).Labels().All()))
}

// WaitsFor returns the key of the object that the step objects waits for, or "".
func WaitsFor(status api.Fields) string { return fields.PodStatus(status).Objects().Waits() }

// required decides whether all objects that the pod requires are up.
func required(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[objectsReads](in.Fields)
	if r.Restore.Pending() { // the step container has to run, and stop the pod
		return objectsStatus{Met: true}.outputs(), nil
	}

	for _, key := range Required(in.Fields) {
		s := v.Standing(key)
		if s.Up || hasStarted(v, r.Spec, key) {
			continue
		}
		code, message := unmet(v, requirer(v, in.Key), key, s)
		return nil, &lifecycle.Error{Code: code, Message: message, Wait: true, Outputs: objectsStatus{Waits: key}.outputs()}
	}
	return objectsStatus{Met: true}.outputs(), nil
}

// hasStarted reports whether a required object runs, and that is enough.
func hasStarted(v lifecycle.View, spec fields.PodSpec, key string) bool {
	return slices.Contains(spec.WhenStarted(), key) && v.Started(key)
}

// requirer returns the object whose requirements a pod has, and that others may wait for: its parent, or else the pod.
func requirer(v lifecycle.View, pod api.Key) string {
	if o, ok := v.Cluster().Object(pod); ok && fields.PodSpec(o.Fields).Parent().HasObject() {
		return fields.PodSpec(o.Fields).Parent().Object()
	}
	return pod.String()
}

func unmet(others lifecycle.Others, self, key string, s lifecycle.Standing) (code, message string) {
	if !s.Exists {
		message = fmt.Sprintf("it requires %s, which does not exist", key)
		if near := others.Nearest(key, self); near != "" {
			message += "; the nearest that exists is " + near
		}
		return api.ObjectMissing, message
	}
	if cycle := cycleOf(others, self, []string{self, key}); cycle != nil {
		return api.RequirementCycle, strings.Join(cycle, " requires ") + ": each waits for the next, so none of them can start"
	}
	if s.Verdict == lifecycle.Converged && s.Goal == api.TargetReady {
		return api.ObjectNotUp, fmt.Sprintf("it requires %s, which has not run yet", key)
	}
	if s.Verdict == lifecycle.Converged {
		return api.ObjectNotUp, fmt.Sprintf("it requires %s, which is %s", key, s.Goal)
	}
	return api.ObjectNotUp, fmt.Sprintf("it requires %s, which is %s", key, s.Verdict)
}

// longestCycle limits the length of a cycle of requirements that is found.
const longestCycle = 16

// cycleOf follows requirements, depth first, until they lead back to self. It returns the cycle,
// or nil.
func cycleOf(others lifecycle.Others, self string, path []string) []string {
	if len(path) > longestCycle {
		return nil
	}
	for _, next := range others.Standing(path[len(path)-1]).Requires {
		if next == self {
			return append(path, self)
		}
		if slices.Contains(path, next) {
			continue
		}
		if cycle := cycleOf(others, self, append(path[:len(path):len(path)], next)); cycle != nil {
			return cycle
		}
	}
	return nil
}
