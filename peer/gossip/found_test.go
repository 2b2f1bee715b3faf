package gossip

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

// forward passes the connections to an address on to a transport, as a router does.
func forward(t *testing.T, address string, to *stream) netip.AddrPort {
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Skipf("this computer lacks the address: %v", err)
	}
	t.Cleanup(func() { l.Close() })
	go new(way).serve(l, to.addr())
	return l.Addr().(*net.TCPAddr).AddrPort()
}

func TestRestartedMachineDialsWhereItFoundAnother(t *testing.T) {
	for name, outer := range map[string]string{"a mapped port": "127.0.0.1:0", "the other IP family": "[::1]:0"} {
		t.Run(name, func(t *testing.T) {
			front := startNode(t, 1, func(c *MembershipConfig) { c.Advertise = netip.MustParseAddr("127.0.9.9") })
			at := forward(t, outer, front.stream)
			home := startNode(t, 2, func(c *MembershipConfig) { c.Known = []Known{{ID: keyID(1), Addr: at, StreamPort: at.Port()}} })
			home.wait(t, "gossip has rewritten the row", func() bool { return len(home.rows) == 1 && home.rows[0].Addr == front.Addr() })
			home.stop()

			var saved []Known
			file, err := json.Marshal(home.rows)
			if err != nil || json.Unmarshal(file, &saved) != nil {
				t.Fatalf("the table %s can't be saved: %v", file, err)
			}
			again := startNode(t, 2, func(c *MembershipConfig) { c.Known = saved })
			if err := again.stream.Reach(t.Context(), keyID(1)); err != nil {
				t.Errorf("with the table %s: %v", file, err)
			}
		})
	}
}

func TestAddressThatWorkedComesFirstUnlessTheMachineHasMoved(t *testing.T) {
	for name, c := range map[string]struct {
		route       route
		hints, want []string
	}{
		"never dialed":  {route{}, []string{"a", "b"}, []string{"a", "b"}},
		"a mapped port": {route{address: "b", advertised: "a"}, []string{"a", "b"}, []string{"b", "a"}},
		"moved":         {route{address: "a", advertised: "a"}, []string{"c", "a"}, []string{"c", "a"}},
		"forged":        {route{address: "a", advertised: "a"}, []string{"c", "d"}, []string{"c", "a", "d"}},
		"forgotten":     {route{address: "a", advertised: "a"}, nil, []string{"a"}},
	} {
		if got, _ := c.route.order(c.hints); !slices.Equal(got, c.want) {
			t.Errorf("%s: dials %v, want %v", name, got, c.want)
		}
	}
}

func TestAdvertisedAddressThatWorksIsNotSavedAgain(t *testing.T) {
	row := Known{ID: keyID(2), Addr: netip.MustParseAddrPort("10.0.0.2:7946"), StreamPort: 7947}
	table := newTable(keyID(1), []Known{row}, time.Now)
	table.foundAt(row.ID, netip.MustParseAddrPort("10.0.0.2:7947"))
	if _, rows := table.take(); rows != nil {
		t.Errorf("saves %v", rows)
	}
}

func TestEachStartChoosesTheSameFamily(t *testing.T) {
	rows := []Known{
		{ID: keyID(2), Addr: netip.MustParseAddrPort("198.51.100.1:7946")}, {ID: keyID(3), Addr: netip.MustParseAddrPort("[2001:db8::3]:7946")},
	}
	first := newTable(keyID(1), rows, time.Now).addresses(16)
	for range 100 {
		if got := newTable(keyID(1), rows, time.Now).addresses(16); !slices.Equal(got, first) {
			t.Fatalf("the targets are %v, and were %v", got, first)
		}
	}
}

func TestOneLostRaceDoesNotMoveDialsToAFurtherAddress(t *testing.T) {
	var r route
	r.found("private", "private")
	r.found("public", "private")
	r.forgetDetours()
	if got, _ := r.order([]string{"private", "public"}); got[0] != "private" {
		t.Errorf("dials %v", got)
	}
}

func TestMappedPortOutlastsADialOfTheOtherFamily(t *testing.T) {
	mapped := netip.MustParseAddrPort("203.0.113.5:27947")
	row := Known{ID: keyID(2), Addr: netip.MustParseAddrPort("10.0.0.2:7946"), StreamPort: 7947, Found: mapped}
	table := newTable(keyID(1), []Known{row}, time.Now)
	table.foundAt(row.ID, netip.MustParseAddrPort("[2001:db8::5]:7947"))
	if got, _ := table.where(row.ID); got.Found != mapped {
		t.Errorf("it keeps %v", got.Found)
	}
}

func TestFurtherAddressThatDropsPacketsDoesNotHideARefusal(t *testing.T) {
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	s := startStream(t, 1, &book{}, everyone, func(c *TransportConfig) {
		c.Lookup = func(crdt.MachineID) []string { return []string{nowhere, mute.Addr().String()} }
	})
	s.paths.dialed(keyID(2), nowhere, nowhere)

	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := s.DialGossip(ctx, keyID(2)); !errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
