package network

import (
	"fmt"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var portClosed = rules.Rule[Ports]{
	Kind: "Pod", Code: pod.PortClosed,
	Means: "Nothing listens on a declared port of a ready pod, 5 seconds after its start. It is a warning if a site, a Service or a " +
		"host port leads there, or if the port keeps refusing connections; then critical if no port of the pod is open. Otherwise" +
		" only `why` shows it.",
	Judge: func(p Ports) (list []finding.Finding) {
		for _, port := range p.Declared {
			if len(port.Addresses) > 0 || !p.Settled {
				continue
			}

			f := p.refusing(port)
			f.Sentence = fmt.Sprintf("nothing listens on port %s (%d)%s", port.Name, port.Number, p.others())
			f.Remedy = finding.Run("Correct the port in the spec, or in the program's settings; %s shows its output.", "peer logs "+p.Pod.String())
			list = append(list, f)
		}
		return list
	},
}

// refusing begins the finding of a port that accepts nothing. That is a harm only if something calls the port.
func (p Ports) refusing(port Port) finding.Finding {
	f := finding.Finding{
		Object: p.Pod, Severity: finding.Critical, Explains: finding.Refused, Figures: map[string]string{"port": fmt.Sprint(port.Number)},
	}
	if slices.ContainsFunc(p.Declared, func(other Port) bool { return other.Reachable }) {
		f.Severity = finding.Warning
	}
	if !port.Called {
		f.Layer = finding.Cause
	}
	return f
}

// others names the ports that the pod's programs do listen on, as a clause, or returns "".
func (p Ports) others() string {
	if len(p.Listening) == 0 {
		return ""
	}
	return "; the pod listens on " + listPorts(p.Listening)
}

func listPorts(ports []uint16) string {
	var numbers []string
	for _, port := range ports {
		numbers = append(numbers, fmt.Sprint(port))
	}
	return finding.List(numbers)
}
