package gossip

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/crdt"
)

func TestMachineLearnsWhereOthersSeeIt(t *testing.T) {
	ip := netip.MustParseAddr
	public, moved, lie := ip("203.0.113.5"), ip("203.0.113.6"), ip("198.51.100.1")
	var reported []Sighting
	s := sightings{t: &Transport{cfg: TransportConfig{OnSeen: func(s Sighting) { reported = append(reported, s) }}}, claims: map[*conn]claim{}}
	say := func(cl claim) *conn {
		c := &conn{}
		s.claims[c] = cl
		s.chooseLocked()
		return c
	}

	first := say(claim{Sighting{Addr: public}, true})
	say(claim{Sighting: Sighting{Addr: lie, Dialable: true}})
	say(claim{Sighting: Sighting{Addr: lie, Dialable: true}})
	second := say(claim{Sighting{Addr: public, Dialable: true}, true})
	third := say(claim{Sighting{Addr: moved}, true})
	s.forget(first)
	s.forget(second)
	say(claim{byManager: true}) // the NAT is gone
	say(claim{byManager: true})
	s.forget(third)

	if want := []Sighting{{Addr: public}, {Addr: public, Dialable: true}, {Addr: moved}, {}}; !slices.Equal(reported, want) {
		t.Errorf("reported %v, want %v", reported, want)
	}
}

func TestOnlyManagersChooseTheAddressForVisitors(t *testing.T) {
	public, lie := netip.MustParseAddr("203.0.113.5"), netip.MustParseAddr("198.51.100.1")
	s := sightings{t: &Transport{}, claims: map[*conn]claim{{}: {Sighting: Sighting{Addr: lie, Dialable: true}}}}
	s.chooseLocked()
	if got := s.byManagers(); got != nil {
		t.Errorf("with only a member: %v", got)
	}

	manager := &conn{}
	s.claims[manager] = claim{Sighting{Addr: public}, true}
	s.chooseLocked()
	s.forget(manager)
	if got := s.byManagers(); got == nil || *got != public {
		t.Errorf("after the manager has gone: %v, want %v", got, public)
	}
}

func TestAnAddressExpiresThatNoManagerConfirms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		public, manager := netip.MustParseAddr("203.0.113.5"), &conn{}
		s := sightings{t: &Transport{}, claims: map[*conn]claim{}, unattested: time.Now()}
		afterAnHour := func(what string, want netip.Addr) {
			t.Helper()
			<-time.After(attestedFor)
			if got := s.byManagers(); got == nil || *got != want {
				t.Errorf("%s: %v, want %v", what, got, want)
			}
		}

		afterAnHour("without a manager since the start", netip.Addr{})
		s.claims[manager] = claim{Sighting{Addr: public}, true}
		s.chooseLocked()
		afterAnHour("with a manager", public)
		s.forget(manager)
		afterAnHour("after it has gone", netip.Addr{})
	})
}

func TestMemberIsBelievedOnlyAcrossNAT(t *testing.T) {
	ip := netip.MustParseAddr
	private, neighbour, public, far := ip("192.168.1.2"), ip("192.168.1.3"), ip("203.0.113.5"), ip("198.51.100.1")
	for name, c := range map[string]struct {
		seen, local, remote netip.Addr
		byManager, counts   bool
	}{
		"a member outside":              {public, private, far, false, true},
		"a member on the LAN":           {public, private, neighbour, false, false},
		"a member, to a public machine": {far, public, far, false, false},
		"a member names a private one":  {neighbour, private, far, false, false},
		"a manager names loopback":      {ip("127.0.0.1"), private, far, true, false},
		"a manager behind an inner NAT": {ip("10.0.0.1"), private, ip("10.0.0.2"), true, true},
		"a neighbour sees no NAT":       {private, private, neighbour, true, false},
	} {
		if _, counts := claimOf(Sighting{Addr: c.seen}, c.local, c.remote, c.byManager); counts != c.counts {
			t.Errorf("%s: counts: %v", name, counts)
		}
	}
}

func TestSeenAddressIsSpreadAndDialed(t *testing.T) {
	nodes := startNodes(t, 2, nil)
	seen := netip.MustParseAddr("127.0.0.7")
	SeenAt(nodes[1].Membership, Sighting{Addr: seen, Dialable: true})

	nodes[0].wait(t, "the row has the address", func() bool { return len(nodes[0].rows) == 1 && nodes[0].rows[0].Seen == seen })
	want := []string{nodes[1].stream.addr(), netip.AddrPortFrom(seen, nodes[1].stream.Port()).String()}
	if got := nodes[0].StreamAddrs(keyID(2)); !slices.Equal(got, want) {
		t.Errorf("dials %v, want %v", got, want)
	}
	if got, err := nodes[1].JoinAddrs(); err != nil || !slices.Contains(got, seen) {
		t.Errorf("newcomers are sent to %v, %v", got, err)
	}
}

func TestRowKeepsTheOnlyWayToRestartedMachine(t *testing.T) {
	at := netip.MustParseAddrPort
	public := at("203.0.113.5:7946")
	for name, c := range map[string]struct {
		before Known
		now    netip.AddrPort
		want   netip.Addr
	}{
		"it was seen before":             {Known{Addr: at("10.0.0.5:7946"), Seen: public.Addr()}, at("10.0.0.5:7946"), public.Addr()},
		"it was joined at a public one":  {Known{Addr: public}, at("10.0.0.5:7946"), public.Addr()},
		"it has a public address itself": {Known{Addr: at("10.0.0.5:7946"), Seen: public.Addr()}, at("203.0.113.9:7946"), netip.Addr{}},
		"it moved within its LAN":        {Known{Addr: at("10.0.0.4:7946")}, at("10.0.0.5:7946"), netip.Addr{}},
	} {
		if got := rowOf(Member{Addr: c.now}, c.before).Seen; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestFrontsAreKeptOnlyWithMachinesBehindNAT(t *testing.T) {
	member := func(id byte, address, seen string, dialable bool) Member {
		m := Member{ID: crdt.MachineID{id}, Addr: netip.MustParseAddrPort(address + ":7946"), Alive: true, Dialable: dialable}
		m.Seen, _ = netip.ParseAddr(seen)
		return m
	}
	never := func(Member) bool { return false }
	home, lan := member(1, "192.168.1.2", "198.51.100.1", false), member(2, "192.168.1.3", "", false)
	cloud, rented, more := member(3, "10.0.0.5", "203.0.113.5", true), member(4, "203.0.113.6", "", false), member(5, "203.0.113.7", "", false)

	if got := frontsAmong(lan, []Member{home, cloud, rented, more}, never); !slices.Equal(got, []Member{cloud, rented}) {
		t.Errorf("with a home: %v", got)
	}
	if got := frontsAmong(home, []Member{lan, rented}, never); !slices.Equal(got, []Member{rented}) {
		t.Errorf("at home: %v", got)
	}
	if got := frontsAmong(lan, []Member{cloud, rented}, never); got != nil {
		t.Errorf("without a home: %v", got)
	}
}
