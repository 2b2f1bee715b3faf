package engine

import (
	"iter"
	"slices"
	"time"

	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// This file orders the pods that one operation stops: a stop, a deletion, a drain or a shutdown.
//
// A pod ends after the pods that require it, unless the requirement is part of a cycle. An agent is a pod of a perMachine deployment
// that requires nothing. It ends after the other pods of its machine. No pod waits for an agent, so agents close no cycle.

// stopOrder is the order of the pods of one operation.
type stopOrder struct {
	workloads []*workload
	byOwner   map[string]*workload
}

// workload holds the pods of one owner. They take one place in the order, so its cost does not grow with the square of the replicas.
type workload struct {
	pods     []*lifecycle.Object
	required []string      // by any of the pods, as written
	stopTime time.Duration // the longest
	users    []*workload   // that require it, without cycles
}

// stopOrderAmong returns the order of some pods. find returns the object that a requirement names.
func stopOrderAmong(pods []*lifecycle.Object, find func(string) (*lifecycle.Object, bool)) stopOrder {
	order := stopOrder{byOwner: map[string]*workload{}}
	for _, p := range pods {
		order.add(p)
	}

	all := map[*workload][]*workload{}
	for _, user := range order.workloads {
		for _, name := range user.required {
			required, exists := find(name)
			for _, w := range order.workloads {
				if exists && w.provides(required) {
					all[w] = append(all[w], user)
				}
			}
		}
	}

	for _, w := range order.workloads {
		for _, user := range all[w] {
			if !reaches(all, user, w, map[*workload]bool{}) {
				w.users = append(w.users, user)
			}
		}
	}
	return order
}

func (o *stopOrder) add(p *lifecycle.Object) {
	owner := pod.Owner(p)
	w := o.byOwner[owner]
	if w == nil {
		w = &workload{}
		o.byOwner[owner] = w
		o.workloads = append(o.workloads, w)
	}

	w.pods = append(w.pods, p)
	w.stopTime = max(w.stopTime, grace.StopTime(p.Fields))
	for _, name := range pod.Required(p.Fields) {
		if !slices.Contains(w.required, name) {
			w.required = append(w.required, name)
		}
	}
}

func (w *workload) provides(required *lifecycle.Object) bool {
	return slices.ContainsFunc(w.pods, func(p *lifecycle.Object) bool { return pod.Provides(p, required) })
}

func reaches(users map[*workload][]*workload, from, to *workload, visited map[*workload]bool) bool {
	visited[from] = true
	return from == to || slices.ContainsFunc(users[from], func(next *workload) bool {
		return !visited[next] && reaches(users, next, to, visited)
	})
}

// isAgent reports whether a pod ends after the other pods of its machine.
func isAgent(p *lifecycle.Object) bool {
	return p.Fields.Has(pod.FieldMachine) && len(pod.Required(p.Fields)) == 0
}

// machineWithContainers returns the machine that has the containers of a pod, or "". While the pod moves, that is its old machine.
func machineWithContainers(p *lifecycle.Object) string {
	r := p.Results["container"]
	if r.Phase == lifecycle.PhaseUndone {
		return ""
	}
	return r.Executor
}

// Before yields the pods that end before a pod gets its stop signal.
func (o stopOrder) Before(p *lifecycle.Object) iter.Seq[*lifecycle.Object] {
	return func(yield func(*lifecycle.Object) bool) {
		own := o.byOwner[pod.Owner(p)]
		if own == nil {
			return
		}

		endsLast := isAgent(p) && len(own.required) == 0
		for _, w := range o.workloads {
			isUser := slices.Contains(own.users, w)
			if !isUser && !endsLast {
				continue
			}
			for _, other := range w.pods {
				isNeighbour := machineWithContainers(other) == machineWithContainers(p) && !isAgent(other)
				if (isUser || isNeighbour) && !yield(other) {
					return
				}
			}
		}
	}
}

// Patience returns how long the pods before a pod may take. Each link of the longest chain gets the slack, and its [grace.StopTime].
func (o stopOrder) Patience(p *lifecycle.Object, slack time.Duration) (longest time.Duration) {
	known := map[*workload]time.Duration{}
	for other := range o.Before(p) {
		longest = max(longest, o.byOwner[pod.Owner(other)].endsWithin(slack, known))
	}
	return longest
}

func (w *workload) endsWithin(slack time.Duration, known map[*workload]time.Duration) time.Duration {
	if d, ok := known[w]; ok {
		return d
	}

	var wait time.Duration
	for _, user := range w.users {
		wait = max(wait, user.endsWithin(slack, known))
	}
	known[w] = wait + w.stopTime + slack
	return known[w]
}
