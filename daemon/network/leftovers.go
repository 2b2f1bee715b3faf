package network

import (
	"fmt"
	"net"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// leftovers finds the pods that were replaced elsewhere while this machine was silent, and are still connected here. On this machine,
// their addresses lead to the old containers, whose own calls get no replies.
type leftovers struct {
	self, scope string
	exists      func(link string) bool

	links map[string]bool // that this machine may have
	found map[string]bool // by pod ID
}

func newLeftovers(cfg Config) (*leftovers, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the links of pods: %w", err)
	}

	l := &leftovers{self: cfg.Self, scope: cfg.Scope, exists: linkExists, links: map[string]bool{}, found: map[string]bool{}}
	for _, link := range all {
		l.links[link.Name] = true
	}
	return l, nil
}

func linkExists(name string) bool {
	_, err := net.InterfaceByName(name)
	return err == nil
}

// demote makes a leftover the last choice of its services.
func (l *leftovers) demote(p service.Pod) service.Pod {
	switch link := netstack.HostLink(l.scope, p.ID); {
	case p.Home == l.self:
		l.links[link] = true
		delete(l.found, p.ID)
	case l.links[link] && l.exists(link):
		l.found[p.ID] = true
		p.Serving, p.Outdated = false, p.Serving || p.Outdated
	default:
		l.forget(p.ID)
	}
	return p
}

func (l *leftovers) forget(podID string) {
	delete(l.links, netstack.HostLink(l.scope, podID))
	delete(l.found, podID)
}

// sweep forgets the leftovers that have been disconnected, and reports whether there were any.
func (l *leftovers) sweep() (swept bool) {
	for id := range l.found {
		if !l.exists(netstack.HostLink(l.scope, id)) {
			l.forget(id)
			swept = true
		}
	}
	return swept
}
