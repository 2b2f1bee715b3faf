package allow

import (
	"fmt"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// ConnectionRefused is the code of a finding about connections that a machine has refused for lack of an Allow or an admission.
const ConnectionRefused = "ConnectionRefused"

// Refusal is a connection between two pods that a machine has refused.
type Refusal struct {
	From, To service.Pod
	Port     policy.Port
	// Namespaces lists those that lack an Allow for it. If it is empty, the server's project does not admit the client.
	Namespaces []string
	Repeated   bool
}

// Finding describes a refusal for the end that runs on a machine. The other end's finding follows from it.
func (r Refusal) Finding(machine string) finding.Finding {
	figures := map[string]string{
		"protocol": r.Port.Protocol, "port": strconv.Itoa(int(r.Port.Port)),
		"namespaces": strings.Join(r.Namespaces, ","), "repeated": strconv.FormatBool(r.Repeated),
	}
	f := refusalAt(r.To.Key, r.From.Key, r.To.Key, r.Repeated, figures)
	if r.From.Machine == machine {
		f = refusalAt(r.From.Key, r.From.Key, r.To.Key, r.Repeated, figures)
	}

	if len(r.Namespaces) == 0 {
		f.Remedy = finding.Advise("If it should connect, add %s, and apply that.", AdmitLine(r.To, r.From.Namespace))
		return f
	}

	f.Remedy = finding.Advise("If it should connect, add or correct an Allow in namespace %s, with from: %s, to: %s and %s port %d.",
		strings.Join(r.Namespaces, " and one in namespace "), sideOf(r.From), sideOf(r.To), r.Port.Protocol, r.Port.Port)
	if len(r.From.Labels) == 0 || len(r.To.Labels) == 0 {
		f.Remedy.Text += " Without labels, a rule covers the whole namespace; label the pods to narrow it."
	}
	return f
}

// sideOf returns the end of an Allow that selects a pod.
func sideOf(p service.Pod) string {
	if len(p.Labels) == 0 {
		return fmt.Sprintf("{namespace: %s}", p.Namespace)
	}

	pairs := backend.Pairs(p.Labels)
	for i, pair := range pairs {
		pairs[i] = strings.Replace(pair, "=", ": ", 1)
	}
	return fmt.Sprintf("{namespace: %s, labels: {%s}}", p.Namespace, strings.Join(pairs, ", "))
}

// refusalAt words a refusal for one of its ends. A single one may be a test of the policy, and a server that keeps out another
// namespace may be meant to, so these are notices.
func refusalAt(end, from, to api.Key, repeated bool, figures map[string]string) finding.Finding {
	f := finding.Finding{Object: end, Code: ConnectionRefused, Severity: finding.Notice, Figures: map[string]string{}}
	f.From, f.To, f.Repeated = from.String(), to.String(), repeated
	for _, name := range []string{"protocol", "port", "namespaces", "repeated"} { // any others hold only for the observed end
		f.Figures[name] = figures[name]
	}
	if repeated && end.Namespace == from.Namespace {
		f.Severity = finding.Warning
	}

	port := fmt.Sprintf("%s port %s", strings.ToUpper(figures["protocol"]), figures["port"])
	reason := "no Allow of namespace " + strings.ReplaceAll(figures["namespaces"], ",", " or of namespace ") + " permits"
	if figures["namespaces"] == "" {
		reason = fmt.Sprintf("the project %s does not admit", to.Namespace)
	}
	f.Sentence = fmt.Sprintf("%s connections from %s to its %s", reason, from, port)
	if end == from {
		f.Sentence = fmt.Sprintf("%s its connections to %s of %s", reason, port, to)
		f = asCause(f)
	}
	return f
}

// asCause lets a refusal explain the failures of its client. A single one is no harm in itself.
func asCause(f finding.Finding) finding.Finding {
	f.Explains = finding.Failing
	if f.Severity == finding.Notice {
		f.Layer = finding.Cause
	}
	return f
}

// refusedElsewhere returns the refusals that were observed at the other end of a pod's connections.
func refusedElsewhere(s *lifecycle.Scene, of lifecycle.Subject) (list []finding.Finding) {
	if !of.Kind.Table.HasContainers || !of.Works() {
		return nil
	}

	type otherEnds struct{}
	for _, f := range s.Once(otherEnds{}, func() []finding.Finding { return mirrored(s) }) {
		if f.Object == of.Object.Key {
			list = append(list, f)
		}
	}
	return list
}

// mirrored returns the finding for the other end of each observed refusal.
func mirrored(s *lifecycle.Scene) (list []finding.Finding) {
	for o := range backend.Reporting(s, ConnectionRefused) {
		for _, seen := range s.Observed(o.Key) {
			if seen.Code != ConnectionRefused || seen.To == "" { // a connection to the outside has no other pod
				continue
			}
			from, noFrom := s.Parse(seen.From)
			to, noTo := s.Parse(seen.To)
			if noFrom != nil || noTo != nil {
				continue
			}

			end := from
			if o.Key == from {
				end = to
			}
			f := refusalAt(end, from, to, seen.Repeated, seen.Figures)
			f.Sentence = fmt.Sprintf("%s: %s", end, f.Sentence)
			f.Machine, f.Since, f.Observed, f.Remedy = seen.Machine, seen.Since, seen.Observed, seen.Remedy
			list = append(list, f)
		}
	}
	return list
}
