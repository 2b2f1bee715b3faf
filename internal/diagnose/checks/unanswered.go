package checks

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/netstack/service"
)

const (
	// minRepeats is the number of repeated first packets from which a pod's connections are reported. Chance losses cause fewer.
	minRepeats = 5
	// maxSilent is the number of silent destinations above which a pod counts as a crawler, which always has some.
	maxSilent = 3
	// unansweredAge is how long the finding lasts after the last look that found a destination waiting.
	unansweredAge = time.Minute
)

// Dialing is the state of the TCP connections that a pod opens.
type Dialing interface {
	// RepeatedSYNs counts the first packets that were sent again.
	RepeatedSYNs() uint64
	// Unanswered returns the destinations of the connections that have repeated theirs, and still wait.
	Unanswered() []netip.AddrPort
}

// Unanswered reports the pods whose connections get no answer, whether or not their programs say so. It is not for concurrent use.
type Unanswered struct {
	Now       func() time.Time
	Directory *service.Directory
	// Subnets returns those of the machine, without the cluster's. It is called only for a finding, and may be nil.
	Subnets func() []Subnet

	pods map[string]*dialHistory // by the ID of the container that stands for the pod
}

// Subnet is an address of one of the machine's links, with the length of its prefix.
type Subnet struct {
	Address netip.Prefix
	Link    string
	Uplink  bool
}

// dialHistory is what earlier looks have seen of a pod's connections.
type dialHistory struct {
	// calm is the count of repetitions before the present series, and count the latest one.
	calm, count uint64
	// began is the first look of the series, and last the latest one that found a destination waiting. The count alone says
	// little, since it includes the answers that a server repeats.
	began, last time.Time
	// to is a destination that did not answer at a look of the series, or zero.
	to netip.AddrPort
}

// Check returns the findings of the containers' pods, and forgets all others.
func (u *Unanswered) Check(containers []Container) (found []*apiv1.Finding) {
	pods, subnets := map[string]*dialHistory{}, sync.OnceValue(u.Subnets)
	for _, c := range containers {
		if c.Dialing == nil {
			continue
		}

		h := u.pods[c.ID]
		if h == nil {
			h = &dialHistory{count: c.Dialing.RepeatedSYNs()} // the earlier ones may be old
		}
		pods[c.ID] = h
		h.note(c.Dialing, u.Now())
		if h.to.IsValid() && h.count-h.calm >= minRepeats {
			f := h.finding(c, serverAt(owners(u.Directory), h.to))
			if machines := otherMachinesAt(u.Directory, c.Pod, h.to.Addr()); len(machines) > 0 {
				f.Figures[finding.FigureUnreached] = strings.Join(machines, " ")
			}
			if o := owners(u.Directory)(h.to.Addr()); o.Pod == nil && o.Service == nil && u.Subnets != nil {
				f = withOverlap(f, h.to.Addr(), subnets())
			}
			found = append(found, c.report(f))
		}
	}
	u.pods = pods
	return found
}

func (h *dialHistory) note(d Dialing, now time.Time) {
	count := d.RepeatedSYNs()
	if now.Sub(h.last) >= unansweredAge {
		*h = dialHistory{calm: h.count, count: h.count, began: now}
	}
	if count <= h.count {
		return
	}

	h.count = count
	switch waiting := d.Unanswered(); { // that reads a table of the whole machine, so only after a repetition
	case len(waiting) > maxSilent:
		h.to = netip.AddrPort{}
	case len(waiting) > 0:
		h.to, h.last = waiting[0], now
	}
}

func (h *dialHistory) finding(c Container, server string) finding.Finding {
	return finding.Finding{
		Code: pod.ConnectionsUnanswered, Severity: finding.Warning, Since: h.began,
		Figures: map[string]string{
			"to": h.to.String(), finding.FigureCause: finding.ExplainsUnanswered, finding.FigureExplains: finding.ExplainsTimeouts,
		},
		Sentence: fmt.Sprintf("is in a pod whose connections to %s get no answer", server),
		Remedy:   correcting("Check that the server is up, that no firewall drops the packets, and the address %s.")(c, h.to.String()),
	}
}

// withOverlap names the link whose subnet keeps the packets for an address from the uplink, as a leftover bridge does.
func withOverlap(f finding.Finding, to netip.Addr, subnets []Subnet) finding.Finding {
	var narrowest Subnet
	for _, s := range subnets {
		if s.Address.Addr() == to {
			return f // the server is the machine itself
		}
		if s.Address.Contains(to) && s.Address.Bits() > narrowest.Address.Bits() {
			narrowest = s
		}
	}
	if narrowest.Link == "" || narrowest.Uplink {
		return f
	}

	f.Figures["link"] = narrowest.Link
	f.Sentence += fmt.Sprintf("; that address is in the subnet %s of its machine's link %s", narrowest.Address.Masked(), narrowest.Link)
	f.Remedy.Text += " If that link is a leftover and the server is elsewhere, the link's subnet hides it."
	return f
}

// otherMachinesAt returns some machines of the pods behind an address, sorted, without that of the client.
func otherMachinesAt(directory *service.Directory, client api.Key, address netip.Addr) []string {
	machines := map[string]bool{}
	switch o := owners(directory)(address); {
	case o.Pod != nil:
		machines[o.Pod.Machine] = true
	case o.Service != nil:
		for _, e := range o.Service.Endpoints {
			if p, ok := directory.Pod(api.Key{Kind: client.Kind, Namespace: o.Service.Namespace, Name: e.Pod}); ok {
				machines[p.Machine] = true
			}
		}
	}

	own, _ := directory.Pod(client)
	delete(machines, own.Machine)
	return slices.Sorted(maps.Keys(machines))[:min(len(machines), maxSilent)]
}
