package checks

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/dns"
)

// recentLookup is how long after a lookup a pod is taken to still need the server.
const recentLookup = 2 * time.Minute

// Contacts reports the servers that each pod has looked up, as evidence for other findings. started has the time at which each of
// this machine's pods started its oldest container, or zero. Earlier lookups may be those of an earlier spec.
func Contacts(contacts []dns.Contact, started map[api.Key]time.Time, now time.Time) (found []*apiv1.Finding) {
	servers := map[api.Key]map[api.Key]bool{} // by pod; true for a recent lookup
	for _, c := range contacts {
		if since, here := started[c.Pod]; !here || c.Last.Before(since) {
			continue
		}
		if servers[c.Pod] == nil {
			servers[c.Pod] = map[api.Key]bool{}
		}
		servers[c.Pod][c.Server] = servers[c.Pod][c.Server] || now.Sub(c.Last) < recentLookup
	}

	for _, client := range slices.SortedFunc(maps.Keys(servers), api.Key.Compare) {
		var all, recent []string
		for _, server := range slices.SortedFunc(maps.Keys(servers[client]), api.Key.Compare) {
			name := server.Name + "." + server.Namespace
			all = append(all, name)
			if servers[client][server] {
				recent = append(recent, name)
			}
		}

		found = append(found, observe.ForDoctor(finding.Finding{
			Object: client, Code: pod.NamesUsed, Severity: finding.Notice, Sentence: "it has looked up " + strings.Join(all, ", "),
			Figures: map[string]string{
				finding.FigureEvidence: "true", pod.FigureNames: strings.Join(all, " "), pod.FigureRecent: strings.Join(recent, " "),
			},
		}))
	}
	return found
}
