package checks

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/service"
)

const (
	// maxAwaited bounds the servers that one finding names.
	maxAwaited = 3
	// manyConnections is the number from which one client's connections are more than an ordinary pool.
	manyConnections = 20
	// A pod that has waited for longWait may hang. After briefWait, it is slow.
	longWait  = 5 * time.Second
	briefWait = 50 * time.Millisecond
)

// Sockets has the methods of linux.TCPConnections, which explains them.
type Sockets interface {
	Waiting(atLeast time.Duration) []netip.AddrPort
	Clients() map[netip.Addr]int
}

// Established reports the servers from which this machine's pods await an answer, and the clients that hold their connections. That is
// only evidence, since a subscriber waits too.
func Established(directory *service.Directory, self string, socketsOf func(podID string) Sockets) (found []*apiv1.Finding) {
	owner := owners(directory)
	for _, p := range directory.PodsIf(func(p service.Pod) bool { return p.Machine == self && p.Running }) {
		sockets := socketsOf(p.ID)
		for _, f := range append(awaitedServers(p, owner, sockets), heldConnections(owner, sockets.Clients())...) {
			f.Object, f.Severity = p.Key, finding.Notice
			found = append(found, observe.ForDoctor(f))
		}
	}
	return found
}

func awaitedServers(p service.Pod, owner func(netip.Addr) service.Owner, sockets Sockets) []finding.Finding {
	servers := sockets.Waiting(briefWait)
	if len(servers) == 0 {
		return nil
	}

	f := finding.Finding{Code: pod.AwaitsAnswer, Figures: map[string]string{finding.FigureEvidence: "true"}}
	if long := sockets.Waiting(longWait); len(long) > 0 {
		f.Figures[finding.FigureCause] = finding.ExplainsWaits
		f.Sentence = fmt.Sprintf("it has sent data to %s, and has had no answer since", serversAt(owner, long))
		f.Remedy = finding.Advise("If it expects one, check whether that server hangs or holds a lock, and give the client a timeout.")
	} else {
		f.Figures[pod.FigureBriefly] = "true"
		f.Sentence = "it is waiting for an answer from " + serversAt(owner, servers)
		f.Remedy = finding.Advise("That server is probably the slow part. In a database, look for slow queries and for locks.")
	}

	isForeign := func(at netip.AddrPort) bool { return nameAt(owner, at.Addr()) != cmp.Or(p.Parent, p.Key.String()) }
	if !slices.ContainsFunc(servers, isForeign) { // otherwise the inner request may be waiting for another server
		f.Figures[finding.FigureExplains] = finding.ExplainsWorkers
		f.Sentence += "; that is its own workload"
		f.Remedy = finding.Advise("A program that calls itself hangs if no worker is free to answer. " +
			"Remove that call, or give the program more workers or threads.")
	}
	return []finding.Finding{f}
}

// heldConnections counts a server's connections by workload, the largest number first.
func heldConnections(owner func(netip.Addr) service.Owner, clients map[netip.Addr]int) []finding.Finding {
	counts := map[string]int{}
	for from, n := range clients {
		switch o := owner(from); {
		case from.IsLoopback(): // the pod's relay repeats each connection from there
		case o.Machine != "": // those of sites and probes say nothing about a client
		case o.Pod != nil:
			counts[cmp.Or(o.Pod.Parent, o.Pod.Key.String())] += n
		default:
			counts["other addresses"] += n
		}
	}
	if len(counts) == 0 {
		return nil
	}

	var shares []string
	largerFirst := func(a, b string) int { return cmp.Or(counts[b]-counts[a], strings.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(counts), largerFirst) {
		shares = append(shares, fmt.Sprintf("%d from %s", counts[name], name))
	}

	var remedy finding.Remedy
	if slices.Max(slices.Collect(maps.Values(counts))) >= manyConnections {
		remedy = finding.Advise("If a client leaks connections or holds a lock, restart it and correct its program.")
	}
	return []finding.Finding{{
		Code: pod.ConnectionsHeld, Sentence: "its open connections are " + finding.List(shares),
		Figures: map[string]string{
			finding.FigureEvidence: "true", finding.FigureExplains: finding.ExplainsCrowding + "," + finding.ExplainsWaits,
		},
		Remedy: remedy,
	}}
}

func serversAt(owner func(netip.Addr) service.Owner, servers []netip.AddrPort) string {
	var names []string
	for _, at := range servers[:min(len(servers), maxAwaited)] {
		names = append(names, serverAt(owner, at))
	}
	return strings.Join(names, " and ")
}

// serverAt names the object at an address with the port, or else returns the address.
func serverAt(owner func(netip.Addr) service.Owner, at netip.AddrPort) string {
	if name := nameAt(owner, at.Addr()); name != "" {
		return fmt.Sprintf("port %d of %s", at.Port(), name)
	}
	return at.String()
}

// nameAt returns the workload or service at an address, or "".
func nameAt(owner func(netip.Addr) service.Owner, at netip.Addr) string {
	switch o := owner(at); {
	case o.Pod != nil:
		return cmp.Or(o.Pod.Parent, o.Pod.Key.String())
	case o.Service != nil:
		return o.Service.Key.String()
	}
	return ""
}
