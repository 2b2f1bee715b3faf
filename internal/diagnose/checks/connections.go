package checks

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/allow"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// These limit the findings about connections, so that a port scan can't displace the other findings of a machine.
const (
	failuresPerClient  = 3
	failuresPerMachine = 48
)

// Connections explains the failed connections that a machine has recorded.
type Connections struct {
	Directory *service.Directory
	Self      string
	Allows    []policy.Allow
}

// Check reports the connections that the Allows have refused and still would, and the repeated resets from a port that the
// destination does not have.
func (c Connections) Check(refused, reset []policy.Attempt) (found []*apiv1.Finding) {
	attempts := slices.Concat(refused, slices.DeleteFunc(slices.Clone(reset), func(a policy.Attempt) bool { return !a.Repeated }))
	if len(attempts) == 0 {
		return nil
	}
	slices.SortFunc(attempts, compareAttempts)

	type failure struct {
		from, to api.Key
		outside  netip.Addr // in place of to
		port     policy.Port
	}
	owner, told, count := owners(c.Directory), map[failure]bool{}, map[api.Key]int{}
	for _, a := range attempts {
		from := owner(a.From).Pod
		if from == nil || count[from.Key] == failuresPerClient || len(found) == failuresPerMachine {
			continue
		}

		f, to := c.explain(a, *from, owner(a.To), slices.Contains(reset, a))
		id := failure{from: from.Key, to: to, port: a.Port}
		if a.Outside {
			id.outside = a.To
		}
		if f.Code != "" && !told[id] {
			told[id] = true
			count[from.Key]++
			found = append(found, observe.ForDoctor(f))
		}
	}
	return found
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

// owners returns a function that finds the owner of an address, also of the second address of an IPv4 alias.
func owners(directory *service.Directory) func(netip.Addr) service.Owner {
	aliases := map[netip.Addr]netip.Addr{}
	for alias, second := range directory.Aliases() {
		aliases[second] = alias
	}
	return func(a netip.Addr) service.Owner {
		o, _ := directory.Owner(cmp.Or(aliases[a], a))
		return o
	}
}

// explain returns the finding for an attempt, and its destination. The finding has no code if the cause is unknown or has ended.
func (c Connections) explain(a policy.Attempt, from service.Pod, to service.Owner, wasReset bool) (finding.Finding, api.Key) {
	switch {
	case a.Outside:
		if limiting := policy.Limiting(c.Allows, from, a.To, a.Port); len(limiting) > 0 {
			return allow.OutsideRefusal{From: from, To: a.To, Port: a.Port, Limiting: limiting, Repeated: a.Repeated}.Finding(), api.Key{}
		}

	case to.Pod != nil:
		if namespaces := policy.Refusing(c.Allows, from, *to.Pod, a.Port); len(namespaces) > 0 && from.Key != to.Pod.Key {
			r := allow.Refusal{From: from, To: *to.Pod, Port: a.Port, Namespaces: namespaces, Repeated: a.Repeated}
			return r.Finding(c.Self), to.Pod.Key
		}
		if wasReset && to.Pod.Serving {
			return missingPort(from.Key, to.Pod.Key, a.Port.Port, slices.Collect(maps.Values(to.Pod.Ports))), to.Pod.Key
		}

	case to.Service != nil && wasReset:
		var ports []uint16
		for _, p := range to.Service.Ports {
			ports = append(ports, p.Port)
		}
		return missingPort(from.Key, to.Service.Key, a.Port.Port, ports), to.Service.Key
	}
	return finding.Finding{}, api.Key{}
}

// missingPort returns a finding if the destination declares ports, but not this one.
func missingPort(from, to api.Key, port uint16, declared []uint16) finding.Finding {
	if len(declared) == 0 || slices.Contains(declared, port) {
		return finding.Finding{}
	}

	const most = 5
	slices.Sort(declared)
	declared = slices.Compact(declared)
	var numbers []string
	for _, number := range declared[:min(len(declared), most)] {
		numbers = append(numbers, strconv.Itoa(int(number)))
	}
	if len(declared) > most {
		numbers = append(numbers, "and others")
	}

	return finding.Finding{
		Object: from, Code: servicekind.NoSuchPort, Severity: finding.Warning,
		Figures:  map[string]string{"to": to.String(), "port": strconv.Itoa(int(port)), finding.FigureExplains: finding.ExplainsConnections},
		Sentence: fmt.Sprintf("its connections to TCP port %d of %s are refused; the ports there are %s", port, to, strings.Join(numbers, ", ")),
		Remedy:   finding.Advise("Correct the port in the client's settings, or add it to the ports of %s and serve it there.", to),
	}
}
