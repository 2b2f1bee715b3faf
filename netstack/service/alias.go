package service

import (
	"fmt"
	"net/netip"
	"slices"

	"starling.dev/starling/netstack"
)

// Second returns the second address of a pod's alias, or the zero Addr.
func (d *Directory) Second(p Pod) netip.Addr {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.second(p)
}

func (d *Directory) second(p Pod) netip.Addr {
	return netstack.SecondAddress(d.machines[p.Home].Address, p.Alias)
}

// Aliases returns the second address of each alias. If two objects have the same number, it belongs to the one with the lower ID.
// An alias that a member has chosen comes last, and counts only in the range of the machines' aliases.
func (d *Directory) Aliases() map[netip.Addr]netip.Addr {
	d.mu.RLock()
	defer d.mu.RUnlock()

	type claim struct {
		id            string
		alias, second netip.Addr
	}
	claims := map[uint16]claim{}
	add := func(c claim) {
		if !c.second.IsValid() {
			return
		}
		number := netstack.AliasNumber(c.alias)
		if other, taken := claims[number]; !taken || c.id < other.id {
			claims[number] = c
		}
	}

	for _, p := range d.pods {
		if own := d.machines[p.Home].Alias; !p.Untrusted || sameRange(p.Alias, own) {
			add(claim{p.precedence(), p.Alias, d.second(p)})
		}
	}
	for _, s := range d.services {
		add(claim{s.ID, s.Alias, netstack.ServiceSecondAddress(s.Address, s.Alias)})
	}
	for _, m := range d.machines {
		if m.Alias.IsValid() {
			add(claim{m.Name, m.Alias, m.Address})
		}
	}

	seconds := make(map[netip.Addr]netip.Addr, len(claims))
	for _, c := range claims {
		seconds[c.alias] = c.second
	}
	return seconds
}

// precedence orders the objects that have one alias. The lowest gets it.
func (p *Pod) precedence() string {
	if p.Untrusted {
		return fmt.Sprintf("~%05d%s", p.AliasDistance, p.ID) // after all IDs and names
	}
	return p.ID
}

func sameRange(a, b netip.Addr) bool {
	return a.Is4() && b.Is4() && netstack.AliasIn(netip.PrefixFrom(b, 32), netstack.AliasNumber(a)) == a
}

// aliasForwards returns the forwards from a service's alias to those of its pods.
func (s Service) aliasForwards() (list []Forward) {
	second := netstack.ServiceSecondAddress(s.Address, s.Alias)
	if !second.IsValid() {
		return nil
	}

	aliased := slices.DeleteFunc(slices.Clone(s.Endpoints), func(e Endpoint) bool { return !e.Second.IsValid() })
	for i, port := range s.Ports {
		f := Forward{Where: Where{second, port.Protocol, port.Port}, Affinity: s.Affinity}
		for _, e := range preferred(aliased) {
			f.Endpoints = append(f.Endpoints, netip.AddrPortFrom(e.Second, e.Ports[i]))
		}
		if len(f.Endpoints) > 0 {
			list = append(list, f)
		}
	}
	return list
}

// SiteTargets is like [Service.Targets], but reaches pods with an alias over IPv4. They then see the alias of the machine.
func (s Service) SiteTargets(i int) []netip.AddrPort {
	list := s.Targets(i)
	for n, e := range s.Endpoints {
		if e.Second.IsValid() {
			list[n] = netip.AddrPortFrom(e.Second, e.Ports[i])
		}
	}
	return list
}
