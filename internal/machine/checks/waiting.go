package checks

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/internal/machine/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/service"
)

// maxAwaited bounds the servers that one finding names.
const maxAwaited = 3

// Waiting reports the servers from which this machine's pods await an answer. That is only evidence, since a subscriber waits too.
// waiting returns those servers for a pod's ID.
func Waiting(directory *service.Directory, self string, waiting func(podID string) []netip.AddrPort) (found []*apiv1.Finding) {
	for _, p := range directory.Pods() {
		if p.Machine != self || !p.Running {
			continue
		}

		var names []string
		for _, at := range waiting(p.ID) {
			if len(names) < maxAwaited {
				names = append(names, serverAt(directory, at))
			}
		}
		if len(names) > 0 {
			found = append(found, observe.ForDoctor(finding.Finding{
				Object: p.Key, Code: pod.AwaitsAnswer, Severity: finding.Notice, Figures: map[string]string{finding.FigureEvidence: "true"},
				Sentence: fmt.Sprintf("it has sent data to %s, and has had no answer since", strings.Join(names, " and ")),
				Remedy:   finding.Advise("If it expects one, check whether that server hangs or holds a lock, and give the client a timeout."),
			}))
		}
	}
	return found
}

// serverAt names the object at an address with the port, or else returns the address.
func serverAt(directory *service.Directory, at netip.AddrPort) string {
	switch o := owners(directory)(at.Addr()); {
	case o.Pod != nil:
		return fmt.Sprintf("port %d of %s", at.Port(), cmp.Or(o.Pod.Parent, o.Pod.Key.String()))
	case o.Service != nil:
		return fmt.Sprintf("port %d of %s", at.Port(), o.Service.Key)
	}
	return at.String()
}
