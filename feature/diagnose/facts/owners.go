package facts

import (
	"cmp"
	"fmt"
	"net/netip"
	"sync"

	"starling.dev/starling/netstack/service"
)

// owners returns a function that finds the owner of an address, also of the second address of an IPv4 alias.
func owners(directory *service.Directory) func(netip.Addr) service.Owner {
	aliases := sync.OnceValue(func() map[netip.Addr]netip.Addr { // it reads all pods, and most checks have no address to look up
		bySecond := map[netip.Addr]netip.Addr{}
		for alias, second := range directory.Aliases() {
			bySecond[second] = alias
		}
		return bySecond
	})
	return func(a netip.Addr) service.Owner {
		o, _ := directory.Owner(cmp.Or(aliases()[a], a))
		return o
	}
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
