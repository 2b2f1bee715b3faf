package service

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/netstack"
)

// Where identifies a port of a service: the destination of a packet.
type Where struct {
	Address  netip.Addr
	Protocol string
	Port     uint16
}

// String prints "fd00::1 . tcp . 80", as nft(8) does.
func (w Where) String() string { return fmt.Sprintf("%s . %s . %d", w.Address, w.Protocol, w.Port) }

// Forward distributes the connections to one port of a service over its endpoints.
type Forward struct {
	Where
	// Affinity selects the endpoint by the client's address.
	Affinity  bool
	Endpoints []netip.AddrPort // at least one
}

// Forwards returns the service's part of the machine's table. It returns nil for a service without
// pods: clients are refused at once.
func (s Service) Forwards() []Forward {
	if len(s.Endpoints) == 0 {
		return nil
	}
	var list []Forward
	near := Service{Endpoints: s.Preferred()}
	for _, a := range append([]netip.Addr{s.Address}, s.External...) {
		if !a.IsValid() {
			continue
		}
		if a.Is4() {
			a = netstack.StandIn(a)
		}
		for i, port := range s.Ports {
			f := Forward{Where: Where{a, port.Protocol, port.Port}, Affinity: s.Affinity}
			f.Endpoints = near.Targets(i)
			list = append(list, f)
		}
	}
	return append(list, s.aliasForwards()...)
}

// Targets returns the addresses at which the endpoints accept connections for the i-th port.
func (s Service) Targets(i int) (list []netip.AddrPort) {
	for _, e := range s.Endpoints {
		list = append(list, netip.AddrPortFrom(e.Address, e.Ports[i]))
	}
	return list
}

// String prints the forward in a format like nft(8)'s.
func (f Forward) String() string {
	choose := "numgen random"
	if f.Affinity {
		choose = "jhash ip6 saddr"
	}
	var to []string
	for i, e := range f.Endpoints {
		to = append(to, fmt.Sprintf("%d : %s . %d", i, e.Addr(), e.Port()))
	}
	return fmt.Sprintf("%s : dnat ip6 to %s mod %d map { %s }", f.Where, choose, len(f.Endpoints), strings.Join(to, ", "))
}

// Changes returns the forwards to set and the ports to remove on a machine, to get from Before to
// After.
func (d Difference) Changes() (set []Forward, gone []Where) {
	set = d.After.Forwards()
	for _, old := range d.Before.Forwards() {
		if !slices.ContainsFunc(set, func(f Forward) bool { return f.Where == old.Where }) {
			gone = append(gone, old.Where)
		}
	}
	return set, gone
}
