//go:build system

package linux_test

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// TestHolderLeavesAddressesInUseAlone shows that a machine takes neither its own address nor a neighbour's, and takes
// the latter once it is free.
func TestHolderLeavesAddressesInUseAlone(t *testing.T) {
	for _, prefix := range []string{"10.64.7.", "2001:db8::"} {
		t.Run(prefix, func(t *testing.T) {
			c := newCluster(t, 2)
			c.routeAll()
			m, neighbour := c.machines[0], c.machines[1]
			own, theirs, free := netip.MustParseAddr(prefix+"1"), netip.MustParseAddr(prefix+"2"), netip.MustParseAddr(prefix+"3")
			m.sh(t, "ip address add "+own.String()+" dev eth0 nodad")
			neighbour.sh(t, "ip address add "+theirs.String()+" dev eth0 nodad")

			h, all := m.NewHolder(), []netip.Addr{own, theirs, free}
			check(t, h.Set(all))
			if got := h.Held(); !slices.Equal(got, []netip.Addr{free}) {
				t.Errorf("holds %v", got)
			}
			if got, err := h.Own(); err != nil || !slices.Contains(got, own) || slices.Contains(got, free) {
				t.Errorf("its own addresses are %v, %v", got, err)
			}

			if off, _, err := h.OffLink(); err != nil || slices.Contains(off, free) != free.Is6() { // the LAN has 10.64.0.0/16
				t.Errorf("in no subnet: %v, %v", off, err)
			}

			neighbour.sh(t, "ip address del "+netip.PrefixFrom(theirs, theirs.BitLen()).String()+" dev eth0")
			check(t, h.Set(all))
			if got := h.Held(); !slices.Equal(got, []netip.Addr{theirs, free}) {
				t.Errorf("after the neighbour has given its address up, it holds %v", got)
			}

			check(t, h.Set(nil))
			if got := m.sh(t, "ip -o address show permanent"); !strings.Contains(got, " "+own.String()+"/") {
				t.Errorf("the machine has lost its address:\n%s", got)
			}
		})
	}
}

// After a partition, a neighbour may know the machine that answered meanwhile.
func TestHolderWinsNeighboursBack(t *testing.T) {
	c := newCluster(t, 2)
	m, neighbour := c.machines[0], c.machines[1]
	h := m.NewHolder()
	check(t, h.Set([]netip.Addr{netip.MustParseAddr("10.64.7.3")}))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var running sync.WaitGroup
	running.Go(func() { _ = h.Run(ctx) }) // it never fails
	defer running.Wait()
	defer cancel()

	const other = "02:00:00:00:00:99"
	for round := range 6 { // more than the advertisements of a new address
		neighbour.sh(t, "ip neighbour replace 10.64.7.3 dev eth0 nud reachable lladdr "+other)
		for strings.Contains(neighbour.sh(t, "ip neighbour show 10.64.7.3"), other) {
			if !syncs.After(ctx, 100*time.Millisecond) {
				t.Fatalf("in round %d, the neighbour keeps the other machine's address", round)
			}
		}
	}
}
