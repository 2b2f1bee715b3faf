package allow

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// manual is the command that explains how to write an Allow.
const manual = "peer explain allow"

// NotAllowed is the code of a finding about connections that the Allows of a namespace refuse.
const NotAllowed = "NotAllowed"

const (
	allowUnused    = "AllowUnused"
	allowWrongPort = "AllowWrongPort"
	allowCovered   = "AllowCovered"
	allowBypassed  = "AllowBypassed"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: slices.Concat(finding.OfRules(table.Name), []finding.Doc{
			{Code: allowUnused, Means: "No pod has the labels of one end of the Allow, so it permits or limits nothing."},
			{Code: allowWrongPort, Means: "The pods that the Allow leads to declare ports, but none of those that it permits."},
			{Code: allowBypassed, Means: "A pod under the Allow has its machine's network or additional interfaces, which no Allow covers."},
			{Code: allowCovered, Means: "Another Allow permits all that this one does, so its limits have no effect. Only `why` shows that."},
			{Code: NotAllowed, Means: "No Allow permits the connections of a site, of a host port, or to a required object."},
		}),
		Findings: func(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
			return slices.Concat(unused(s, of), wrongPorts(s, of.Object), bypasses(s, of.Object), covered(s, of.Object))
		},
		Describe: describe,
		Affects: func(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
			return slices.Concat(refusedConnections(s, of), refusedElsewhere(s, of), refusedBeforeExit(s, of))
		},
	}
}

func unused(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	effect := "permits"
	if isOutside(of.Object) {
		effect = "limits"
	}

	for _, ends := range [][2]string{{"from", "to"}, {"to", "from"}} {
		end := ends[0]
		side, other := allowSide(of.Object, "spec."+end), allowSide(of.Object, "spec."+ends[1])
		if side.Namespace == AnyNamespace || len(side.Labels) == 0 || hasWorkload(s, side) {
			continue
		}

		var taken []string // the labels of the other end are no misspelling of this one's
		if other.Namespace == side.Namespace {
			taken = backend.Pairs(other.Labels)
		}
		list = append(list, finding.Finding{
			Code: allowUnused, Severity: finding.Warning,
			Sentence: fmt.Sprintf("%s %s nothing: no pod of namespace %s has the labels %s of its spec.%s%s", of.Object.Key, effect,
				side.Namespace, strings.Join(backend.Pairs(side.Labels), ", "), end, backend.Nearest(s, side.Namespace, side.Labels, taken...)),
			Remedy: finding.Advise("Correct spec.%s.labels, or the labels of the pods.", end),
		})
	}
	return list
}

// hasWorkload reports whether a side has pods, or a deployment or job whose pods it will have.
func hasWorkload(s *lifecycle.Scene, side policy.Side) bool {
	return slices.ContainsFunc([]string{"Deployment", "Job", "Pod"}, func(kind string) bool {
		return len(lifecycle.LabelledKeys(s.Cluster, kind, side.Namespace, side.Labels)) > 0
	})
}

// wrongPorts reports an Allow between pods that permits none of the ports that its destinations declare. One for everybody may be
// for a range of host ports, which no pod declares.
func wrongPorts(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	a := Entry(o)
	if len(a.Ports) == 0 || a.Outside != nil || a.From.Namespace == AnyNamespace || a.To.Namespace == AnyNamespace {
		return nil
	}

	var declared []uint16
	for _, p := range backend.Labelled(s, a.To.Namespace, a.To.Labels) {
		ports := pod.Ports(p.Fields)
		if len(ports) == 0 {
			return nil // it may listen on any
		}
		declared = slices.AppendSeq(declared, maps.Values(ports))
	}
	slices.Sort(declared)
	declared = slices.Compact(declared)
	if len(declared) == 0 || slices.ContainsFunc(a.Ports, func(p policy.Port) bool { return slices.Contains(declared, p.Port) }) {
		return nil
	}

	var numbers []string
	for _, port := range declared {
		numbers = append(numbers, fmt.Sprint(port))
	}
	return []finding.Finding{{
		Code: allowWrongPort, Severity: finding.Warning,
		Sentence: fmt.Sprintf("%s permits port %d, but the pods that it leads to declare only %s",
			o.Key, a.Ports[0].Port, strings.Join(numbers, ", ")),
		Remedy: finding.Advise("Correct the ports of %s, or declare the port in the pods' spec.", o.Key),
	}}
}

// Hides returns the Allows of a pod's namespace, by name, if they keep clients outside of the cluster from one of its ports.
// The sites of other machines are such clients.
func Hides(s *lifecycle.Scene, o *lifecycle.Object, port uint16) string {
	if slices.ContainsFunc(guardsSelecting(s, o.Key.Namespace, "spec.to", o), func(a *lifecycle.Object) bool {
		e := Entry(a)
		return e.From.Namespace == AnyNamespace && len(e.From.Labels) == 0 &&
			(len(e.Ports) == 0 || slices.ContainsFunc(e.Ports, func(p policy.Port) bool { return p.Port == port }))
	}) {
		return ""
	}

	allows := guards(s, o.Key.Namespace)
	if len(allows) == 0 || admits(s, o, AnyNamespace) {
		return ""
	}
	return names(allows)
}

// Admit returns the remedy for a port that [Hides] has found.
func Admit(port uint16) finding.Remedy {
	return finding.Run(fmt.Sprintf(`Add an Allow with from: {namespace: "*"} for port %d of these pods; see %%s.`, port), manual)
}

func selects(side policy.Side, o *lifecycle.Object) bool {
	return (side.Namespace == AnyNamespace || side.Namespace == o.Key.Namespace) && service.Match(side.Labels, o.Fields.Map("spec.labels"))
}

// maxNamed is the number of Allows that a sentence names.
const maxNamed = 3

// names lists the first few Allows.
func names(allows []*lifecycle.Object) string {
	var keys []api.Key
	for _, a := range allows[:min(len(allows), maxNamed+1)] {
		keys = append(keys, a.Key)
	}
	return firstKeys(keys)
}

func firstKeys(keys []api.Key) string {
	var list []string
	for _, key := range keys[:min(len(keys), maxNamed)] {
		list = append(list, key.String())
	}
	if len(keys) > maxNamed {
		list = append(list, "and others")
	}
	return strings.Join(list, ", ")
}

// refusedConnections implements [lifecycle.Explainer.Affects] for the pods that run.
func refusedConnections(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	o := of.Object
	if !of.Kind.Table.HasContainers || !o.Results["container"].Outputs.Bool("status.running") {
		return nil
	}
	name := pod.Owner(o)

	if ports := pod.HostPorts(o.Fields); len(ports) > 0 {
		if by := Hides(s, o, ports[0].Pod); by != "" {
			list = append(list, finding.Finding{
				Code: NotAllowed, Severity: finding.Warning, Remedy: Admit(ports[0].Pod),
				Sentence: fmt.Sprintf("clients outside the cluster can't reach host port %d of %s: no Allow admits them (the namespace has %s)",
					ports[0].Host, name, by),
			})
		}
	}

	for _, a := range guardsSelecting(s, o.Key.Namespace, "spec.from", o) {
		if a.Fields.Has("spec.from.namespace") || len(a.Fields.Keys("spec.from.labels")) == 0 {
			continue
		}
		// This has no sentence of its own, so it is dropped unless the Allow has a finding.
		list = append(list, finding.Finding{
			Object: a.Key, Code: NotAllowed, Severity: finding.Warning, Because: a.Key, Effect: name + " may not connect",
		})
	}

	for _, key := range pod.Dependencies(s, o.Fields) {
		other, ok := s.See(key)
		if !ok || len(pod.Ports(other.Object.Fields)) == 0 {
			continue
		}
		if by := parts(s, o, other.Object); by != "" {
			list = append(list, finding.Finding{
				Code: NotAllowed, Severity: finding.Warning, Explains: finding.Failing,
				Sentence: fmt.Sprintf("%s requires %s, but no Allow lets it connect there (the namespace has %s)", name, key, by),
				Remedy:   finding.Run(fmt.Sprintf("If it should connect, add an Allow from its labels to those of %s; see %%s.", key), manual),
			})
		}
	}
	return list
}

// refusedBeforeExit reports the deployments that a failed pod has looked up, and may not connect to. It covers refusals
// that the machine has forgotten, and those of a pod in a crash loop.
func refusedBeforeExit(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	o := of.Object
	remembered := slices.ContainsFunc(s.Observed(o.Key), func(f finding.Finding) bool { return f.Code == ConnectionRefused })
	if !of.Kind.Table.HasContainers || (remembered && o.Results["container"].Phase == lifecycle.PhaseDone) {
		return nil
	}

	result := o.Results["container"]
	if _, code := pod.FailedExit(result.Outputs); code == 0 && result.Code != api.ContainerExited {
		return nil
	}

	name := pod.Owner(o)
	for _, server := range pod.LookedUp(s, o.Key) {
		if by := parts(s, o, server); by != "" && server.Key.Kind == "Deployment" && server.Key.String() != name {
			list = append(list, finding.Finding{
				Code: NotAllowed, Severity: finding.Warning, Explains: finding.Failing,
				Sentence: fmt.Sprintf("%s has looked up %s, but no Allow lets it connect there (the namespace has %s)", name, server.Key, by),
				Remedy:   finding.Advise("Give it the labels that an Allow admits, or add an Allow from its labels to those of %s.", server.Key),
			})
		}
	}
	return list
}

// parts returns the Allows of a namespace that permits no connection from one pod to another, or "".
func parts(s *lifecycle.Scene, from, to *lifecycle.Object) string {
	for _, namespace := range []string{from.Key.Namespace, to.Key.Namespace} {
		allows := guards(s, namespace)
		permits := func(a *lifecycle.Object) bool { return selects(allowSide(a, "spec.to"), to) }
		if len(allows) == 0 || slices.ContainsFunc(guardsSelecting(s, namespace, "spec.from", from), permits) {
			continue
		}
		if namespace != to.Key.Namespace || !admits(s, to, from.Key.Namespace) {
			return names(allows)
		}
	}
	return ""
}
