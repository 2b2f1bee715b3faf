package facts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// These limit the findings about connections, so that a port scan can't displace the other findings of a machine.
const (
	failuresPerClient  = 3
	failuresPerMachine = 48
)

// checkConnections reports the connections of pods that the kernel has seen fail, and those that use an exemption.
func (n *Network) checkConnections(context.Context) ([]finding.Finding, error) {
	c, err := n.FailedConnections()
	return append(n.checkFailures(c), n.checkExempted(c, time.Now())...), err
}

func (n *Network) checkFailures(c policy.Connections) (list []finding.Finding) {
	attempts := slices.Concat(c.Refused, slices.DeleteFunc(slices.Clone(c.Reset), func(a policy.Attempt) bool { return !a.Repeated }))
	if len(attempts) == 0 {
		return nil
	}
	slices.SortFunc(attempts, compareAttempts)

	type failure struct {
		from api.Key
		to   string // an object, or else an address
		port policy.Port
	}
	owner, told, count := owners(n.Directory), map[failure]bool{}, map[api.Key]int{}
	for _, a := range attempts {
		from := owner(a.From).Pod
		if from == nil || count[from.Key] == failuresPerClient || len(list) == failuresPerMachine {
			continue
		}

		// The client's machine reports a reset, unless its own rules have sent that.
		wasReset := from.Machine == n.Self() && slices.Contains(c.Reset, a) && !slices.Contains(c.Refused, a)
		for _, f := range network.AttemptRules.Judge(n.attemptOf(a, *from, owner(a.To), c.Admissions, wasReset)) {
			if id := (failure{from.Key, cmp.Or(f.To, a.To.String()), a.Port}); !told[id] {
				told[id] = true
				count[from.Key]++
				list = append(list, f)
			}
		}
	}
	return list
}

// compareAttempts puts repeated attempts first.
func compareAttempts(a, b policy.Attempt) int {
	switch {
	case a.Repeated == b.Repeated:
		return cmp.Or(a.From.Compare(b.From), a.Port.Compare(b.Port), a.To.Compare(b.To))
	case a.Repeated:
		return -1
	}
	return 1
}

// attemptOf returns the facts of a failed connection. They have no refusal if it is admitted by now.
func (n *Network) attemptOf(a policy.Attempt, from service.Pod, to service.Owner, in policy.Admissions, wasReset bool) network.Attempt {
	facts := network.Attempt{Machine: n.Self()}
	resetBy := func(key api.Key, ports []uint16) *network.Reset {
		slices.Sort(ports)
		return &network.Reset{From: from.Key, To: key, Port: a.Port.Port, Declared: slices.Compact(ports)}
	}

	switch {
	case a.Fenced:
		facts.Fenced = n.fencedOf(a, from, to)

	case a.Metadata:
		if !from.Metadata {
			facts.Metadata = &network.Metadata{
				From: from.Key, FromCompose: allow.IsFromCompose(from), To: a.To, Protocol: a.Port.Protocol, Port: a.Port.Port,
			}
		}

	case a.Outside:
		if limiting := policy.Limiting(in.Allows, from, a.To, a.Port); len(limiting) > 0 {
			facts.Outside = &allow.OutsideRefusal{From: from, To: a.To, Port: a.Port, Limiting: limiting, Repeated: a.Repeated}
		}

	case to.Pod != nil:
		namespaces := policy.Refusing(in.Allows, from, *to.Pod, a.Port)
		isClosed := !to.Pod.OpenProject && !policy.Admits(in.Of(*to.Pod), from, a.Port)
		if (isClosed || len(namespaces) > 0) && from.Key != to.Pod.Key {
			facts.Refusal = &allow.Refusal{From: from, To: *to.Pod, Port: a.Port, Namespaces: namespaces, Repeated: a.Repeated}
		} else if wasReset && to.Pod.Serving {
			facts.Reset = resetBy(to.Pod.Key, slices.Collect(maps.Values(to.Pod.Ports)))
		}

	case to.Service != nil && wasReset:
		var ports []uint16
		for _, p := range to.Service.Ports {
			ports = append(ports, p.Port)
		}
		facts.Reset = resetBy(to.Service.Key, ports)
	}
	return facts
}

// fencedOf returns the facts of a connection that a fence has refused. It returns nil if that was for a pod of the fork itself, which
// this machine had not heard of yet, or which is gone.
func (n *Network) fencedOf(a policy.Attempt, from service.Pod, to service.Owner) *network.Fenced {
	var key api.Key
	if to.Pod != nil {
		key = to.Pod.Key
	} else if to.Service != nil && !to.Service.Proxy.IsValid() {
		key = to.Service.Key
	}

	fenced := &network.Fenced{From: from.Key, Protocol: a.Port.Protocol, Port: a.Port.Port}
	switch {
	case key.Namespace == from.Namespace || (to == service.Owner{} && n.Cluster.Contains(a.To)):
		return nil
	case key.Namespace != "":
		fenced.To, fenced.Exit = key.String(), fmt.Sprintf("project/%s:%d", key.Namespace, a.Port.Port)
	default:
		fenced.To, fenced.Exit = a.To.String(), netip.AddrPortFrom(a.To, a.Port.Port).String()
	}
	return fenced
}
