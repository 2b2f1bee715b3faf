package network

import (
	"net/netip"
	"testing"
	"time"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/services"
)

func TestAnAddressMovesWhenItsTransfersHaveEnded(t *testing.T) {
	type connections = map[services.Connection]time.Duration
	const fresh = 5 * 24 * time.Hour
	address := netip.MustParseAddr("192.0.2.16")
	from := func(port int, to netip.Addr) services.Connection {
		return services.Connection{From: netip.AddrPortFrom(netip.IPv6Loopback(), uint16(port)), To: netip.AddrPortFrom(netstack.StandIn(to), 80)}
	}

	for name, tt := range map[string]struct {
		at   func(second int) connections
		want int // seconds
	}{
		"no connection":   {func(int) connections { return nil }, 0},
		"another address": {func(int) connections { return connections{from(1, address.Next()): fresh} }, 0},
		"short requests":  {func(s int) connections { return connections{from(s, address): fresh} }, 1},
		"a download": {func(s int) connections {
			if s >= 50 {
				return nil
			}
			return connections{from(1, address): fresh}
		}, 50},
		"an idle connection": {func(s int) connections { return connections{from(1, address): fresh - time.Duration(s)*time.Second} }, 30},
		"an endless stream":  {func(int) connections { return connections{from(1, address): fresh} }, 120},
	} {
		var h handover
		began, second := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), 0
		for second < 999 && h.goesOn(address, began.Add(time.Duration(second)*time.Second), func() connections { return tt.at(second) }) {
			second++
		}
		if second != tt.want {
			t.Errorf("%s: the address moves after %d s, want %d s", name, second, tt.want)
		}
	}
}
