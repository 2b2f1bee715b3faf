package gossip

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/peer/identity"
)

// tunnel opens a connection from one machine to another, checks that text passes both ways, and returns both ends.
func (p *places) tunnel(from, to int, text string) (near, far net.Conn) {
	p.t.Helper()
	near, err := PathsOf(p.m[from].Transport).DialTunnel(p.t.Context(), keyID(to))
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { near.Close() })
	if far, err = PathsOf(p.m[to].Transport).TunnelListener().Accept(); err != nil {
		p.t.Fatal(err)
	}
	if got, _ := machineOf(near); got != keyID(to) {
		p.t.Fatalf("the connection is to %s, not to %s", got, keyID(to))
	}
	if got, _ := machineOf(far); got != keyID(from) {
		p.t.Fatalf("the connection is from %s, not from %s", got, keyID(from))
	}

	for _, ends := range [][2]net.Conn{{near, far}, {far, near}} {
		got := make([]byte, len(text))
		_, err := io.WriteString(ends[0], text)
		if err == nil {
			_, err = io.ReadFull(ends[1], got)
		}
		if err != nil || string(got) != text {
			p.t.Fatalf("read %q, %v", got, err)
		}
	}
	return near, far
}

// twoHomes returns machines 1 and 2, which can dial only the rented ones: 3 and so on. The ways are by rented machine.
func twoHomes(t *testing.T, rented int) (*places, map[crdt.MachineID][]*way) {
	p, ways := startPlaces(t, 2+rented), map[crdt.MachineID][]*way{}
	var fronts []int
	for i := 3; i < 3+rented; i++ {
		ways[keyID(i)] = []*way{p.open(1, i), p.open(2, i)}
		fronts = append(fronts, i)
	}
	p.connect(2, fronts...)
	p.connect(1, append(fronts, 2)...)
	return p, ways
}

func TestMachineThatCannotBeDialedCallsBack(t *testing.T) {
	p := startPlaces(t, 2)
	p.open(1, 2)
	p.connect(1, 2)

	for range 3 {
		near, far := p.tunnel(2, 1, "hello")
		if !CarrierOf(near).IsZero() || !CarrierOf(far).IsZero() {
			t.Errorf("carried by %s and %s", CarrierOf(near), CarrierOf(far))
		}
	}
	p.waitLink(2, 1, "the link works one way", func(l Link) bool { return l.Undialable && !l.Addr.IsValid() })
	if l := PathsOf(p.m[1].Transport).Link(keyID(2)); l.Undialable || !l.Addr.IsLoopback() {
		t.Errorf("the other way: %+v", l)
	}

	p.open(2, 1)
	p.waitLink(2, 1, "the link works both ways", func(l Link) bool { return !l.Undialable && l.Addr.IsValid() })
}

// Each end finds the other's key in its TLS session, so the session does not end at the carrier.
func TestThirdMachineCarriesTLSEndToEnd(t *testing.T) {
	p, _ := twoHomes(t, 1)
	const secret = "for the other home only"

	near, far := p.tunnel(2, 1, secret)
	if CarrierOf(near) != keyID(3) || CarrierOf(far) != keyID(3) {
		t.Errorf("carried by %s and %s", CarrierOf(near), CarrierOf(far))
	}
	if err := p.m[1].Send(keyID(2), []byte(secret)); err != nil {
		t.Fatal(err)
	}
	p.m[2].wait(t, "the frame", func() bool { return slices.Contains(p.m[2].got[keyID(1)], secret) })

	for _, pair := range [][2]int{{1, 2}, {2, 1}} {
		p.waitLink(pair[0], pair[1], "the link is carried", func(l Link) bool { return l.Carrier == keyID(3) && l.Undialable })
	}
}

func TestAnotherCarrierTakesOver(t *testing.T) {
	p, ways := twoHomes(t, 2)
	tunnel, _ := p.tunnel(1, 2, "before")
	first := CarrierOf(tunnel)

	for _, w := range ways[first] {
		w.silence()
	}
	if _, err := tunnel.Read(make([]byte, 1)); err == nil {
		t.Error("a connection through the silent carrier still reads")
	}
	for _, pair := range [][2]int{{1, 2}, {2, 1}} {
		p.waitLink(pair[0], pair[1], "another carrier", func(l Link) bool { return !l.Carrier.IsZero() && l.Carrier != first })
	}
	if tunnel, _ = p.tunnel(1, 2, "after"); CarrierOf(tunnel) == first {
		t.Error("the silent carrier is used")
	}
}

func TestDirectWayIsTakenWhenItAppears(t *testing.T) {
	for _, opens := range [][2]int{{1, 2}, {2, 1}} { // whichever has the lower ID
		p, _ := twoHomes(t, 1)
		old, oldFar := p.tunnel(1, 2, "carried")

		p.open(opens[0], opens[1])
		for _, pair := range [][2]int{{1, 2}, {2, 1}} {
			p.waitLink(pair[0], pair[1], "the link is direct", func(l Link) bool { return l.Connected && l.Carrier.IsZero() })
		}

		if _, err := old.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		if _, err := oldFar.Read(make([]byte, 1)); err != nil {
			t.Errorf("a carried connection that works was closed: %v", err)
		}
	}
}

func TestCarriersFormNoChain(t *testing.T) {
	p := startPlaces(t, 4)
	for i := 1; i < 4; i++ {
		p.open(i, i+1)
		p.connect(i, i+1)
	}
	p.connect(1, 2, 3)

	if c, err := p.m[1].DialAPI(t.Context(), keyID(4)); err == nil {
		c.Close()
		t.Error("connected through two carriers")
	}
	// A member that asks regardless is refused, too.
	secure, err := p.m[1].connect(t.Context(), keyID(3), identity.ALPNPassage)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := requestPassage(t.Context(), secure, passageRequest{kind: passageCarry, target: keyID(4)}); err == nil {
		t.Error("a carried connection was carried further")
	}
}

func TestCarrierConnectsOnlyToMembers(t *testing.T) {
	p := startPlaces(t, 3)
	p.open(1, 2)
	p.misdirect(2, 4, 3)

	for _, target := range []crdt.MachineID{keyID(1), keyID(2), keyID(4), keyID(99), {}} {
		if c, err := PathsOf(p.m[1].Transport).carriers.open(t.Context(), keyID(2), target); err == nil {
			c.Close()
			t.Errorf("carried to %s", target)
		}
	}
}

func TestCarrierIsBounded(t *testing.T) {
	p := startPlaces(t, 3)
	carrier := PathsOf(p.m[3].Transport)
	carrier.passages.carried.places = netutil.NewLobby(4)
	p.open(1, 3)
	p.open(2, 3)
	p.connect(1, 3)
	p.connect(2, 3)

	modest, modestFar := p.tunnel(2, 1, "one")
	for range 10 {
		p.tunnel(1, 2, "many")
	}
	if got := carrier.passages.carried.places.Len(); got != 4 {
		t.Errorf("it carries %d connections", got)
	}
	if _, err := modest.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	if _, err := modestFar.Read(make([]byte, 1)); err != nil {
		t.Errorf("the machine with one connection has lost it: %v", err)
	}
}

func TestCarrierThatFailedIsChosenLast(t *testing.T) {
	p, _ := twoHomes(t, 2)
	carriers := &PathsOf(p.m[1].Transport).carriers

	for _, c := range [][2]int{{3, 4}, {4, 3}, {3, 4}} { // in the end both have failed, and the earlier one counts as better
		carriers.blame(keyID(c[0]), keyID(2))
		if got, err := carriers.find(t.Context(), keyID(2)); err != nil || got != keyID(c[1]) {
			t.Errorf("after machine %d failed: %s, %v", c[0], got, err)
		}
	}
}

func TestSamePrivateAddressDisturbsNoNeighbour(t *testing.T) {
	p := startPlaces(t, 3)
	p.open(1, 2)
	p.connect(1, 2)
	before := p.m[2].connOf(keyID(1))

	p.misdirect(1, 3, 2)
	_, err := p.m[1].connect(t.Context(), keyID(3), identity.ALPNFrames)
	if err == nil || !strings.Contains(err.Error(), "another machine answers there") {
		t.Fatalf("got %v", err)
	}

	if _, err := p.m[1].Ping(t.Context(), keyID(2)); err != nil {
		t.Fatal(err)
	}
	if p.m[2].connOf(keyID(1)) != before {
		t.Error("the neighbour has replaced its connection")
	}
}

func TestUnaskedAnswerIsClosed(t *testing.T) {
	p := startPlaces(t, 2)
	p.open(1, 2)
	secure, err := p.m[1].connect(t.Context(), keyID(2), identity.ALPNPassage)
	if err != nil {
		t.Fatal(err)
	}

	socket, err := requestPassage(t.Context(), secure, passageRequest{kind: passageAnswer, nonce: 7})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if n, err := socket.Read(make([]byte, 1)); err == nil {
		t.Errorf("read %d bytes", n)
	}
}

func TestPeopleArePassedOnToManagerBehindNAT(t *testing.T) {
	b := &book{}
	manager := startStream(t, 1, b, everyone, func(c *TransportConfig) { c.User = greetAs("manager") })
	member := startStream(t, 2, b, everyone, func(c *TransportConfig) {
		c.Lookup = func(crdt.MachineID) []string { return []string{nowhere} }
		c.Relay = func() ([]crdt.MachineID, bool) { return []crdt.MachineID{keyID(1)}, true }
	})
	manager.SetPeers([]crdt.MachineID{keyID(2)})
	member.waitUp(t, keyID(1), true)
	if _, err := member.Ping(t.Context(), keyID(1)); err != nil { // it has then read the manager's first frame
		t.Fatal(err)
	}

	config, err := identity.UserConfig(testKey(9))
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // before and after the member has learned the way
		c, err := tls.Dial("tcp", member.addr(), config)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(c); string(got) != "manager" {
			t.Errorf("served by %q", got)
		}
		c.Close()
	}
}

func greetAs(name string) func(context.Context, *tls.Conn, func()) {
	return func(_ context.Context, c *tls.Conn, _ func()) { _, _ = io.WriteString(c, name) }
}
