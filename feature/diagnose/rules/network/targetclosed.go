package network

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle/finding"
)

var targetClosed = rules.Rule[Ports]{
	Kind: "Service", Code: service.TargetClosed,
	Means: "A ready pod does not listen on a port that the service leads to. It is critical if none listens on any.",
	Judge: func(p Ports) (list []finding.Finding) {
		if !p.Settled {
			return nil
		}

		for _, s := range p.Services {
			closed := slices.DeleteFunc(slices.Clone(s.Targets), func(t Target) bool {
				declared := slices.ContainsFunc(p.Declared, func(port Port) bool { return port.Number == t.To }) // see portClosed
				return t.OtherProtocol == "" && (t.Reachable || declared || s.Implicit)
			})
			for _, t := range closed {
				f := p.closedTarget(s, t)
				f.Figures["open"] = strconv.Itoa(len(s.Targets) - len(closed))
				if len(closed) == len(s.Targets) {
					f.Explains = finding.Refused
				}
				list = append(list, f)
			}
		}
		return list
	},
}

func (p Ports) closedTarget(s Service, t Target) finding.Finding {
	f := finding.Finding{
		Object: s.Key, Severity: finding.Warning, Details: finding.Details{Pod: p.Pod.String()},
		Figures:  map[string]string{"port": fmt.Sprint(t.To)},
		Sentence: fmt.Sprintf("its port %s (%d) leads to port %d of %s, where nothing listens%s", t.Name, t.Port, t.To, p.Pod, p.others()),
		Remedy:   finding.Advise("Set spec.ports.%s.target to the port on which the pods listen.", t.Name),
	}

	switch {
	case t.OtherProtocol != "":
		f.Figures["protocol"] = t.OtherProtocol
		f.Sentence = fmt.Sprintf("its port %s (%d) is for %s, but %s listens on port %d only for %s",
			t.Name, t.Port, strings.ToUpper(t.Protocol), p.Pod, t.To, strings.ToUpper(t.OtherProtocol))
		f.Remedy = finding.Advise("Set spec.ports.%s.protocol to %s.", t.Name, t.OtherProtocol)
	case t.ByName && len(p.Declared) > 0:
		f.Remedy = finding.Advise("Give the port of %s the name %s, or set the service's spec.ports.%[2]s.target.", p.Owner, t.Name)
	}
	if s.Mixed {
		f.Remedy.Text += fmt.Sprintf(" If the service is not meant for %s, narrow its spec.select.", p.Owner)
	}
	return f
}
