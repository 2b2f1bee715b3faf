//go:build system

package policies_test

import (
	"net/netip"
	"slices"
	"testing"

	"starling.dev/starling/netstack/linux/linuxtest"
	"starling.dev/starling/netstack/policy"
)

func (w *world) recorded(read func() ([]policy.Attempt, error), want ...policy.Attempt) {
	w.T.Helper()
	got, err := read()
	check(w.T, err)
	slices.SortFunc(got, func(a, b policy.Attempt) int { return a.Port.Compare(b.Port) })
	if !slices.Equal(got, want) {
		w.T.Errorf("recorded %v, want %v", got, want)
	}
}

func TestRefusedConnectionsOfPodsAreRecorded(t *testing.T) {
	w := newWorld(t)
	w.recorded(w.table.Refused)
	plan := w.plan(allow("shop", "shop/client", "shop/db"))
	check(t, w.table.Set(t.Context(), plan))

	w.may(0, 1, 80, true)
	w.may(2, 1, 80, false)
	w.may(2, 1, 80, false)
	w.mayUDP(1, 4, false)
	if _, _, err := w.Ask(w.Stranger(), netip.AddrPortFrom(w.Pods[1].Address, 81)); err == nil {
		t.Error("a stranger gets through")
	}
	want := []policy.Attempt{
		{From: w.Pods[2].Address, To: w.Pods[1].Address, Port: policy.Port{Protocol: "tcp", Port: 80}, Repeated: true},
		{From: w.Pods[1].Address, To: w.Pods[4].Address, Port: policy.Port{Protocol: "udp", Port: 80}},
	}
	w.recorded(w.table.Refused, want...)

	check(t, w.table.Sync(t.Context(), plan))
	if n := w.table.Writes(); n != 1 {
		t.Errorf("the records made a repair write: %d transactions", n)
	}

	w.Reload()
	w.may(1, 4, 81, false)
	third := policy.Attempt{From: w.Pods[1].Address, To: w.Pods[4].Address, Port: policy.Port{Protocol: "tcp", Port: 81}}
	w.recorded(w.table.Refused, want[0], third, want[1])
}

func TestConnectionsToClosedPortsAreRecorded(t *testing.T) {
	w := newWorld(t)
	check(t, w.table.Set(t.Context(), policy.Plan{Machines: []netip.Addr{linuxtest.LAN6}}))
	closed := policy.Attempt{From: w.Pods[0].Address, To: w.Pods[1].Address, Port: policy.Port{Protocol: "tcp", Port: 82}}

	w.may(0, 1, 80, true)
	w.may(0, 1, 82, false)
	w.recorded(w.table.Reset, closed)

	w.Reload()
	w.may(0, 1, 82, false)
	closed.Repeated = true
	w.recorded(w.table.Reset, closed)
}
