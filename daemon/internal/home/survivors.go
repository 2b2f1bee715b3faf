package home

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/gossip"
	"starling.dev/starling/gossip/join"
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

// checkSurvivors fails with the code Unconfirmed if a machine of the log proves its key at one of the addresses.
func (h *Home) checkSurvivors(ctx context.Context, addresses []string) error {
	probing, cancel := context.WithTimeout(ctx, survivorsWithin)
	defer cancel()

	trust := h.Log.Snapshot()
	names := make([]string, len(addresses))
	var probes sync.WaitGroup
	for i, addr := range addresses {
		probes.Go(func() {
			if row, err := join.Find(probing, h.Key, trust, addr); err == nil {
				machine, _ := trust.ByID(row.ID)
				names[i] = machine.Name
			}
		})
	}
	probes.Wait()

	fault := api.Errorf(api.Unconfirmed, "the old cluster is not off; nothing was restored")
	for i, name := range names {
		if name != "" && slices.Index(names, name) == i {
			const format = "the old machine %s still answers at %s, so its pods would run twice; turn it off first"
			fault.Problems = append(fault.Problems, api.Problem{Message: fmt.Sprintf(format, name, addresses[i])})
		}
	}
	if len(fault.Problems) == 0 {
		return ctx.Err()
	}
	return fault
}
