package observe

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
)

// An untrusted machine, one with the rank member, may be stolen. It is believed only about itself and its own work, and learns
// nothing about other machines' pods.

// confine removes the parts of an untrusted machine's finding that would reach beyond that machine.
func confine(f *apiv1.Finding) {
	printable.Message(f.ProtoReflect())
	f.Fix, f.Command = "", ""     // a program would run them
	delete(f.Figures, "otherEnd") // the encoded form of [finding.Details.OtherEnd]

	isShared := !kinds.Catalog().Table(f.GetObject().GetKind()).OnMachine
	if isShared && finding.ParseSeverity(f.GetSeverity()) > finding.Warning {
		f.Severity = finding.Warning.String()
	}
}

// attributed is like [InSentences], for an untrusted machine's finding. The sentence begins with that machine, or with an object that
// must be on it.
func attributed(f finding.Finding) finding.Finding {
	out := InSentences(f)
	isOwn := out.Object.Name != "" && kinds.Catalog().Table(out.Object.Kind).OnMachine
	if !isOwn || f.Topic != out.Object.String() {
		out.Sentence = fmt.Sprintf("%s reports: %s", f.Machine, out.Sentence)
	}
	out.Effect = f.Machine + " reports a problem of " + out.Object.String() // its own words would follow those of another machine
	return out
}

// aboutMachines returns the findings that an untrusted machine may read. The others can quote the output of pods.
func aboutMachines(found []finding.Finding) []finding.Finding {
	return slices.DeleteFunc(found, func(f finding.Finding) bool { return !kinds.Catalog().Table(f.Object.Kind).IsMachine })
}

// Credible drops the findings of untrusted machines about objects that are not placed on them. machineOf returns an object's machine.
func (b *Board) Credible(list []finding.Finding, machineOf func(api.Key) string) []finding.Finding {
	return slices.DeleteFunc(list, func(f finding.Finding) bool {
		if !b.cfg.Untrusted(f.Machine) {
			return false
		}

		table := kinds.Catalog().Table(f.Object.Kind)
		if table.OnMachine && !table.IsMachine && f.Object.Name != "" && machineOf(f.Object) != f.Machine {
			return true
		}
		return namesOthersPod(f, machineOf) || namesOthersConnection(f)
	})
}

// namesOthersPod reports whether a finding blames a pod on another machine, as one about a service's closed port could.
func namesOthersPod(f finding.Finding, machineOf func(api.Key) string) bool {
	if f.Pod == "" {
		return false
	}
	key, err := kinds.Catalog().KeyFromString(f.Pod)
	return err != nil || machineOf(key) != f.Machine
}

// namesOthersConnection reports whether a finding is about a connection between two pods, of which its object is neither.
func namesOthersConnection(f finding.Finding) bool {
	from, to, own := f.From, f.To, f.Object.String()
	return strings.Contains(from, "/") && strings.Contains(to, "/") && from != own && to != own
}
