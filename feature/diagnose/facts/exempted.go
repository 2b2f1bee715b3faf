package facts

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

const (
	// callKept covers a job that runs once a week.
	callKept = 8 * 24 * time.Hour
	// maxCalls bounds the memory that a port scan takes.
	maxCalls = 1024
)

// exemptCalls remembers the connections to this machine's pods that only an exemption admits. They outlive their pods.
type exemptCalls struct {
	mu   sync.Mutex
	seen map[network.Call]exemptCall
}

type exemptCall struct {
	from, to service.Pod
	at       time.Time
}

// checkExempted reports the connections that would be refused without the exemption open-project.
func (n *Network) checkExempted(c policy.Connections, now time.Time) (list []finding.Finding) {
	n.exempt.mu.Lock()
	defer n.exempt.mu.Unlock()
	n.noteExempted(c, now)

	open := map[string]bool{}
	if len(n.exempt.seen) > 0 {
		n.Directory.PodsIf(func(p service.Pod) bool {
			open[p.Namespace] = p.OpenProject
			return false
		})
	}

	byProject := map[string][]network.Call{}
	for call, seen := range n.exempt.seen {
		isOpen, hasPods := open[seen.to.Namespace]
		port := policy.Port{Protocol: call.Protocol, Port: call.Port}
		if (hasPods && !isOpen) || now.Sub(seen.at) > callKept || policy.Admits(c.Admissions.Of(seen.to), seen.from, port) {
			delete(n.exempt.seen, call)
			continue
		}
		byProject[seen.to.Namespace] = append(byProject[seen.to.Namespace], call)
	}

	for _, project := range slices.Sorted(maps.Keys(byProject)) {
		facts := network.OpenProject{Exemption: exemption.Key(project, exemption.OpenProject), Machine: n.Self(), Calls: byProject[project]}
		slices.SortFunc(facts.Calls, func(a, b network.Call) int {
			return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
		})
		list = append(list, network.OpenProjectRules.Judge(facts)...)
	}
	return list
}

// noteExempted remembers the recent and the open connections from other projects to local pods.
func (n *Network) noteExempted(c policy.Connections, now time.Time) {
	if n.exempt.seen == nil {
		n.exempt.seen = map[network.Call]exemptCall{}
	}

	owner := owners(n.Directory)
	for _, a := range c.Exempted {
		from, to := owner(a.From).Pod, owner(a.To).Pod
		if from == nil || to == nil || from.Namespace == to.Namespace || to.Home != n.Self() {
			continue
		}

		call := network.Call{
			From: cmp.Or(from.Parent, from.Key.String()), To: cmp.Or(to.Parent, to.Key.String()),
			Protocol: a.Port.Protocol, Port: a.Port.Port, Line: allow.AdmitLine(*to, from.Namespace),
		}
		if _, known := n.exempt.seen[call]; known || len(n.exempt.seen) < maxCalls {
			n.exempt.seen[call] = exemptCall{*from, *to, now}
		}
	}
}
