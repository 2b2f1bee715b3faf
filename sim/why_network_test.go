package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
)

func TestBothEndsLearnOfARefusedConnection(t *testing.T) {
	s := newScenario(t, 3, web+webClient+"{kind: Allow, name: a, spec: {from: {labels: {app: wed}}, to: {labels: {app: web}}}}")
	s.runFor(time.Minute)
	m := s.machines[0]
	r := allow.Refusal{Port: policy.Port{Protocol: "tcp", Port: 8080}, Namespaces: []string{"default"}, Repeated: true}
	for _, p := range m.core.List("Pod") {
		if entry := pod.Entry(p.Object, p.Kind.Graph); entry.Parent == "deployment/web" {
			r.To = entry
		} else {
			r.From = entry
		}
	}

	for _, machine := range []string{r.From.Machine, r.To.Machine} {
		seen := r.Finding(machine)
		seen.Machine = machine
		says(t, s.why(m, "deployment/client", seen), "warning ConnectionRefused", "its connections to TCP port 8080 of pod/web-")
		says(t, s.why(m, "deployment/web", seen), "warning ConnectionRefused", "connections from pod/client-", "labels: {app: client}")
	}
	says(t, s.why(m, "allow/a"), "AllowUnused", "!nearest")
}

func TestWhyOfLimitsOnOutgoingTraffic(t *testing.T) {
	checkAnswers(t, map[string]whyCase{
		"a limit hides no pods": {web + webSite + "{kind: Allow, name: out, spec: {to: {outside: []}}}", "site/shop", []string{"!NotAllowed"}},
		"a limit hides no dependency": {web + webClient +
			"{kind: Allow, name: out, spec: {from: {labels: {app: web}}, to: {outside: [192.0.2.7]}, ports: {p: {port: 443}}}}", "deployment/client",
			[]string{"!warning"}},
		"a limit has no wrong port": {web + "{kind: Allow, name: out, spec: {to: {outside: [192.0.2.7]}, ports: {p: {port: 443}}}}", "allow/out",
			[]string{"!warning"}},
		"a limit opens no dependency": {web + webClient + "{kind: Allow, name: out, spec: {to: {outside: []}}}\n---\n" +
			"{kind: Allow, name: inner, spec: {from: {labels: {app: web}}}}", "deployment/client", []string{"warning NotAllowed", "!allow/out"}},
		"a limit for nobody": {web + "{kind: Allow, name: out, spec: {from: {labels: {app: wev}}, to: {outside: []}}}", "allow/out",
			[]string{"warning AllowUnused", "limits nothing"}},
		"a limit for a pod in its machine's network": {"{kind: Pod, name: p, spec: {host: [network], " + plain + "}}\n---\n" +
			"{kind: Allow, name: out, spec: {to: {outside: []}}}", "allow/out", []string{"warning AllowBypassed", "pod/p", "its machine's network"}},
	})
}

func TestWhyNamesAPoolThatNoMachineAnswersFor(t *testing.T) {
	s := newScenario(t, 3, web+`{kind: Pool, name: typo, spec: {prefixes: [192.0.2.16/28], require: {zone: edge}}}
---
{kind: Pool, name: named, spec: {prefixes: [192.0.2.32/28], require: {node.hostname: m2}}}
---
{kind: Service, name: front, spec: {select: {app: web}, pool: typo, ports: {http: {port: 80}}}}`)
	s.runFor(time.Minute)

	for _, object := range []string{"pool/typo", "service/front"} {
		says(t, s.why(s.machines[0], object), "warning PoolUnanswered", "has no label zone")
	}
	says(t, s.why(s.machines[0], "pool/named"), "!PoolUnanswered")
}

func TestALinkThatWorksIsNamedOnlyForItsMachine(t *testing.T) {
	s := newScenario(t, 3, web)
	s.runFor(time.Minute)
	at := s.hosts()[0]
	carried := finding.Finding{
		Object: keyOf(t, "machine/"+at.name), Machine: at.name, Code: "LinkCarried", Severity: finding.Notice, Sentence: "it is carried",
		Details: finding.Details{Advice: true},
	}

	says(t, s.why(at, "machine/"+at.name, carried), carried.Sentence)
	says(t, s.why(at, "deployment/web", carried), "!"+carried.Sentence)
}

func TestAClientLearnsOfTheFirewallOnItsServersMachine(t *testing.T) {
	s := newScenario(t, 3, caller)
	s.runFor(time.Minute)
	firewall := finding.Finding{
		Object: keyOf(t, "machine/m2"), Machine: "m2", Code: finding.MachineCheck, Severity: finding.Warning, Sentence: "a rule drops UDP",
	}
	unanswered := finding.Finding{
		Object: keyOf(t, "pod/app"), Machine: "m1", Code: pod.ConnectionsUnanswered, Severity: finding.Warning, Sentence: "no answer",
		Details: finding.Details{Unreached: []string{"m3"}},
	}

	says(t, s.why(s.machines[1], "pod/app", firewall, unanswered), "no answer", "!drops UDP")
	unanswered.Unreached = []string{"m2", "m3"}
	says(t, s.why(s.machines[1], "pod/app", firewall, unanswered), "notice MachineCheck: a rule drops UDP")

	s.apply(s.machines[0], strings.Replace(web, "labels:", "require: {node.hostname: m2}, labels:", 1))
	needs, impatient := lookedUp(t, "web.default", ""), complaint(t, "timed out")
	says(t, s.why(s.machines[1], "pod/app", firewall, needs), "!drops UDP")
	says(t, s.why(s.machines[1], "pod/app", firewall, needs, impatient), "drops UDP")

	at, hidden := s.machines[1], func(key api.Key) bool { return key.Name != "app" && key.Kind != "Machine" }
	in := explain.Input{Now: at.clock(), Observed: []finding.Finding{firewall, needs, impatient}, Hidden: hidden}
	a, _ := explain.New(at.core, in).Why(needs.Object)
	says(t, fmt.Sprint(a.Findings), "timed out", "!drops UDP")
}
