package home

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/gossip/join"
)

// A restored cluster refuses the old machines, but they don't learn of it. So a backup has their addresses, and a restore looks there.

// streamAddresses returns each address at which a machine of the table may answer, as "host:port".
func streamAddresses(table []gossip.Known) (list []string) {
	for _, row := range table {
		for _, addr := range []netip.Addr{row.Addr.Addr(), row.Seen, row.Also.V4, row.Also.V6} {
			if addr.IsValid() {
				list = append(list, netip.AddrPortFrom(addr, row.StreamPort).String())
			}
		}
		if row.Found.IsValid() {
			list = append(list, row.Found.String())
		}
	}
	return list
}

// survivorsWithin is how long a restore waits for the old machines. Dead ones often drop packets.
const survivorsWithin = 4 * time.Second

// checkSurvivors fails with the code Unconfirmed if an old machine may run at one of the addresses.
func (h *Home) checkSurvivors(ctx context.Context, addresses []string) error {
	probing, cancel := context.WithTimeout(ctx, survivorsWithin)
	defer cancel()

	signs := make([]sign, len(addresses))
	var probes sync.WaitGroup
	for i, addr := range addresses {
		probes.Go(func() { signs[i] = h.probe(probing, addr) })
	}
	probes.Wait()

	fault := api.Errorf(api.Unconfirmed, "the old cluster is not off; nothing was restored")
	said := map[string]bool{}
	for _, s := range signs {
		if s.of != "" && !said[s.of] {
			said[s.of] = true
			fault.Problems = append(fault.Problems, api.Problem{Message: s.message})
		}
	}
	if len(fault.Problems) == 0 {
		return ctx.Err()
	}
	return fault
}

// sign is the answer of an old machine. The zero value means that none has answered.
type sign struct {
	of      string // the machine's name, or else its address
	message string
}

// probe looks for an old machine at an address. One that refuses the connection counts, since containers outlive their peer.
func (h *Home) probe(ctx context.Context, addr string) sign {
	trust := h.Log.Snapshot()
	row, err := join.Find(ctx, h.Key, trust, addr)
	switch {
	case err == nil:
		machine, _ := trust.ByID(row.ID)
		const format = "the old machine %s still answers at %s, so its pods would run twice; turn it off first"
		return sign{of: machine.Name, message: fmt.Sprintf(format, machine.Name, addr)}
	case errors.Is(err, syscall.ECONNREFUSED) && !isLocal(addr):
		const format = "a machine without a peer still answers at %s; unless it was reinstalled or rebooted, its pods would run twice"
		return sign{of: addr, message: fmt.Sprintf(format, addr)}
	}
	return sign{}
}

// isLocal reports whether a "host:port" is one of this machine, which may have taken over an old address.
func isLocal(addr string) bool {
	parsed, _ := netip.ParseAddrPort(addr)
	all, _ := net.InterfaceAddrs() // without them, the restore asks
	return slices.ContainsFunc(all, func(own net.Addr) bool {
		prefix, _ := netip.ParsePrefix(own.String())
		return prefix.Addr() == parsed.Addr()
	})
}
