package service

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pool"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

// The codes of the findings that machines observe.
const (
	TargetClosed = "TargetClosed"
	NoSuchPort   = "NoSuchPort"
)

const (
	noPodSelected  = "NoPodSelected"
	noReadyPod     = "NoReadyPod"
	podsNotReady   = "PodsNotReady"
	severalOwners  = "SeveralWorkloads"
	targetMismatch = "TargetMismatch"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: slices.Concat(finding.OfRules(table.Name), []finding.Doc{
			{Code: noPodSelected, Means: "No pod of the namespace has the labels that the service selects."},
			{Code: noReadyPod, Means: "The service selects pods, but none of them is ready."},
			{Code: podsNotReady, Means: "Some of the service's pods have failed or are blocked."},
			{Code: severalOwners, Means: "The service's labels select the pods of more than one deployment, which share its requests."},
			{Code: targetMismatch, Means: "A port has the name of one port of the pods, and leads to another. Only `why` shows that."},
		}, clientDocs),
		Observed: true, Findings: findings, Affects: affects, Describe: describe,
		Cause: func(s *lifecycle.Scene, of lifecycle.Subject, _ lifecycle.StepState, f finding.Finding) finding.Finding {
			return WithHolders(s, of.Object, f)
		},
		Supports: func(s *lifecycle.Scene, of lifecycle.Subject) []lifecycle.Support {
			return []lifecycle.Support{{Keys: backend.Of(s, backend.Entry(s, of.Object, Entry)).Serving(s).Keys(), Vital: true}}
		},
	}
}

func findings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o := of.Object
	return slices.Concat(podFindings(s, of), pool.Unanswered(s, o.Key, o.Fields.String("spec.pool")), mixed(s, o), mismatchedTargets(s, o))
}

// describe implements [lifecycle.Explainer.Describe].
func describe(s *lifecycle.Scene, of lifecycle.Subject) []string {
	spec := backend.Entry(s, of.Object, Entry)
	var owners, ports []string
	for _, p := range backend.Of(s, spec).Serving(s) {
		if !slices.Contains(owners, pod.Owner(p)) {
			owners = append(owners, pod.Owner(p))
		}
	}
	if len(owners) == 0 {
		return nil
	}

	clauses := []string{"it leads to " + finding.List(owners)}
	if _, external := PoolOf(of.Object); len(external) > 0 {
		clauses = append(clauses, fmt.Sprintf("clients outside of the cluster use %v", external))
	}
	if !spec.Address.IsValid() {
		return append(clauses, "it has no inner address, so its name gives those of the pods, and clients must use the pods' own ports")
	}
	for _, p := range spec.Ports {
		text := fmt.Sprintf("%d/%s", p.Port, p.Protocol)
		if p.Target != 0 && p.Target != p.Port {
			text += fmt.Sprintf(" (to port %d)", p.Target)
		}
		ports = append(ports, text)
	}
	if len(ports) > 0 {
		clauses = append(clauses, "its address accepts "+finding.List(ports))
	}
	if spec.Affinity {
		return append(clauses, "each client address stays with one pod (affinity), so all clients behind a proxy or NAT go to the same one")
	}
	return append(clauses, "each connection may go to another pod, and all its requests stay with that one")
}

// mixed reports a service whose pods belong to several deployments. A selector that is too wide has that effect.
func mixed(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	var owners []string
	for _, p := range backend.Of(s, backend.Entry(s, o, Entry)) {
		if parent := p.Fields.String("spec.parent.object"); parent != "" && !p.Fields.Has(pod.FieldTicket) && !slices.Contains(owners, parent) {
			owners = append(owners, parent)
		}
	}
	if len(owners) < 2 {
		return nil
	}

	return []finding.Finding{{
		Code: severalOwners, Severity: finding.Notice,
		Sentence: fmt.Sprintf("%s spreads its requests over %s, since all their pods have its labels", o.Key, finding.List(owners)),
		Remedy:   finding.Run("Unless that is intended, add a label to its spec.select with %s.", "peer edit "+o.Key.String()),
	}}
}

// mismatchedTargets reports the ports that have the name of one port of the pods, and lead to another. That one may be a proxy's.
func mismatchedTargets(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	spec := backend.Entry(s, o, Entry)
	if !slices.ContainsFunc(spec.Ports, func(p service.Port) bool { return p.Target != 0 }) {
		return nil
	}
	pods := backend.Of(s, spec)
	if len(pods) == 0 {
		return nil
	}
	first, ok := s.See(pods[0].Key)
	if !ok {
		return nil
	}

	var clauses []string
	ports := pod.Entry(first.Object, first.Graph).Ports
	names := slices.Sorted(maps.Keys(ports))
	for _, p := range spec.Ports {
		i := slices.IndexFunc(names, func(name string) bool { return ports[name] == p.Target })
		if namesake, ok := ports[p.Name]; ok && i >= 0 && namesake != p.Target {
			clauses = append(clauses, fmt.Sprintf("its port %s leads to the pods' port %s (%d), and not to their port %s (%d)",
				p.Name, names[i], p.Target, p.Name, namesake))
		}
	}
	if len(clauses) == 0 {
		return nil
	}

	return []finding.Finding{{
		Code: targetMismatch, Severity: finding.Notice, Layer: finding.Evidence,
		Sentence: fmt.Sprintf("%s: %s", o.Key, strings.Join(clauses, "; ")),
		Remedy:   finding.Run("Unless that is intended, correct or remove the target in spec.ports with %s.", "peer edit "+o.Key.String()),
	}}
}

func podFindings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	key, spec := of.Object.Key, backend.Entry(s, of.Object, Entry)
	pods := slices.DeleteFunc(backend.Of(s, spec), func(o *lifecycle.Object) bool { return o.Fields.Has(pod.FieldTicket) })
	if len(pods) == 0 && absentParent(s, of.Object).Name == "" && awaitsRun(s, of.Object) {
		return nil
	}
	if len(pods) == 0 {
		return []finding.Finding{{
			Code: noPodSelected, Severity: finding.Critical, Because: absentParent(s, of.Object), Effect: key.String() + " has no pod",
			Sentence: fmt.Sprintf("%s has no ready pod: no pod of namespace %s has the labels %s%s",
				key, key.Namespace, strings.Join(backend.Pairs(spec.Select), ", "), backend.Nearest(s, key.Namespace, spec.Select)),
			Remedy: finding.Advise("Correct the service's spec.select, or give the pods these labels in spec.labels."),
		}}
	}

	if !slices.ContainsFunc(pods, func(o *lifecycle.Object) bool { return !pod.HasCompleted(o, s.Cluster) }) {
		return nil
	}

	serving := pods.Serving(s)
	ready := len(serving)
	figures := map[string]string{"pods": strconv.Itoa(len(pods)), "ready": strconv.Itoa(ready)}
	if ready == 0 {
		return []finding.Finding{{
			Code: noReadyPod, Severity: finding.Critical, Figures: figures, Because: pods[len(pods)-1].Key,
			Sentence: fmt.Sprintf("%s has no ready pod%s", key, pods.LastResort(s)),
			Remedy:   finding.Run("See what its pods do with %s.", "peer status pods"),
		}}
	}

	if closed := closedEverywhere(s, key, serving); closed != nil {
		return closed
	}
	for _, o := range pods {
		if p, ok := s.See(o.Key); ok && ready < len(pods) && (p.Eval.Verdict == lifecycle.Failed || p.Eval.Verdict == lifecycle.Blocked) {
			return []finding.Finding{{
				Code: podsNotReady, Severity: finding.Warning, Figures: figures, Because: o.Key,
				Sentence: fmt.Sprintf("only %d of the %d pods of %s serve", ready, len(pods), key),
			}}
		}
	}
	return nil
}

// closedEverywhere returns a critical finding if no serving pod listens on any port of the service. Each machine knows only its own pods.
func closedEverywhere(s *lifecycle.Scene, key api.Key, serving backend.Pods) []finding.Finding {
	observed := s.Observed(key)
	var last finding.Finding
	for _, o := range serving {
		i := slices.IndexFunc(observed, func(f finding.Finding) bool {
			return f.Code == TargetClosed && f.Pod == o.Key.String() && f.Explains&finding.Refused != 0
		})
		if i < 0 {
			return nil
		}
		if last.Code == "" || !observed[i].IsReported() { // a manager's word gives the problem its ordinary ID
			last = observed[i]
		}
	}
	last.Severity = finding.Critical
	return []finding.Finding{last}
}

// absentParent returns a deployment whose pods the service would select if it had any, or zero.
func absentParent(s *lifecycle.Scene, o *lifecycle.Object) api.Key {
	if parents := lifecycle.Labelled(s.Cluster, "Deployment", o.Key.Namespace, o.Fields.Map("spec.select")); len(parents) > 0 {
		return parents[0].Key
	}
	return api.Key{}
}

// awaitsRun reports whether a service selects the pods of a job. It has none between the runs.
func awaitsRun(s *lifecycle.Scene, o *lifecycle.Object) bool {
	return len(lifecycle.Labelled(s.Cluster, "Job", o.Key.Namespace, o.Fields.Map("spec.select"))) > 0
}
