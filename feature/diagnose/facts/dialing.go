package facts

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
)

// tcpHistory follows the TCP counters of a pod. The zero value is ready for use.
type tcpHistory struct {
	begun     bool
	overflows eventCounter
	freezes   oci.Freezes // of the pod, at the last look
	// repeats is the latest count of repeated first packets, and calm the one before the present series.
	repeats, calm uint64
	// silent is a destination of the series, or zero. first and last are the looks that found it waiting.
	silent      container.Unanswered
	first, last time.Time
}

// excuseFreeze ignores the overflows since the last look if the pod was frozen in that time. Its program could not accept anything.
func (h *tcpHistory) excuseFreeze(n oci.TCPCounters, f oci.Freezes) {
	if f.IsFrozen() || f != h.freezes {
		h.overflows.count = n.ListenOverflows
	}
	h.freezes = f
}

// update records a look. waiting lists the silent destinations. That reads a table of the whole machine, so it is called only after a
// repetition. The count alone says little, since it includes the answers that a server repeats.
func (h *tcpHistory) update(n oci.TCPCounters, now time.Time, waiting func() []container.Unanswered) container.Network {
	if !h.begun { // earlier events may be older than the container
		h.begun, h.overflows.count, h.repeats = true, n.ListenOverflows, n.RepeatedSYNs
	}
	if now.Sub(h.last) >= time.Minute {
		h.silent, h.calm = container.Unanswered{}, h.repeats
	}
	if n.RepeatedSYNs > h.repeats {
		h.repeats = n.RepeatedSYNs
		h.noteSilent(waiting(), now)
	}
	return container.Network{Overflows: h.overflows.update(n.ListenOverflows, now), Unanswered: h.silent}
}

func (h *tcpHistory) noteSilent(list []container.Unanswered, now time.Time) {
	if len(list) == 0 {
		return
	}

	next := slices.MinFunc(list, func(a, b container.Unanswered) int { return cmp.Compare(innocence(a), innocence(b)) })
	if cmp.Or(next.Server, next.To) != cmp.Or(h.silent.Server, h.silent.To) {
		h.first = now
	}
	next.Repeats, next.Destinations, next.Lasted = h.repeats-h.calm, len(list), now.Sub(h.first)
	h.silent, h.last = next, now
}

// innocence ranks silent destinations by how usual their silence is.
func innocence(u container.Unanswered) int {
	switch {
	case u.Server == "":
		return 2
	case u.Sleeps:
		return 1
	}
	return 0
}

// silentServers describes the destinations that owe a pod the answer to a first packet.
func (n *Network) silentServers(c runningContainer) (list []container.Unanswered) {
	ownerOf := owners(n.Directory)
	for i, to := range linux.Unanswered(c.process.PID) {
		owner := ownerOf(to.Addr())
		u := container.Unanswered{To: to.String(), Sleeps: sleeps(owner)}
		u.Server, u.Machines = serverAndMachines(n.Directory, owner, c.Pod)
		if u.Server == "" && i == 0 { // no other outside one is named
			u.Link = n.sideLinkTo(to.Addr())
		}
		list = append(list, u)
	}
	return list
}

// sleeps reports whether a connection to the owner of an address may have to wake a pod.
func sleeps(o service.Owner) bool {
	if o.Service != nil {
		return slices.ContainsFunc(o.Service.Endpoints, func(e service.Endpoint) bool { return e.Sleeps })
	}
	return o.Pod != nil && o.Pod.Sleeps
}

// serverAndMachines names the workload or service that owns an address, and some machines of its pods other than the client's.
func serverAndMachines(directory *service.Directory, o service.Owner, client api.Key) (server string, some []string) {
	const most = 3
	machines := map[string]bool{}
	switch {
	case o.Pod != nil:
		server = cmp.Or(o.Pod.Parent, o.Pod.Key.String())
		machines[o.Pod.Machine] = true
	case o.Service != nil:
		server = o.Service.Key.String()
		for _, e := range o.Service.Endpoints {
			if p, ok := directory.Pod(api.Key{Kind: client.Kind, Namespace: o.Service.Namespace, Name: e.Pod}); ok {
				machines[p.Machine] = true
			}
		}
	}

	own, _ := directory.Pod(client)
	delete(machines, own.Machine)
	return server, slices.Sorted(maps.Keys(machines))[:min(len(machines), most)]
}

// sideLinkTo returns the link whose subnet keeps the packets for an address from the uplink, as a leftover bridge does, or "".
func (n *Network) sideLinkTo(to netip.Addr) (link string) {
	longest := -1
	for _, s := range n.subnets() {
		switch {
		case s.Address.Addr() == to:
			return "" // the server is the machine itself
		case !s.Address.Contains(to) || s.Address.Bits() <= longest:
		case s.Uplink:
			longest, link = s.Address.Bits(), ""
		default:
			longest, link = s.Address.Bits(), s.Link
		}
	}
	return link
}
