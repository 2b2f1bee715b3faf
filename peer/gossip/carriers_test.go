package gossip

import (
	"net"
	"testing"
	"time"
)

func TestManagerIsPreferredAsCarrierUnlessItFailed(t *testing.T) {
	lately := time.Now()
	member, manager := offer{yes: true}, offer{yes: true, byManager: true}
	for name, c := range map[string]struct {
		later, earlier offer
		want           bool
	}{
		"a manager after a member":  {manager, member, true},
		"a member after a manager":  {member, manager, false},
		"the slower of two":         {manager, manager, false},
		"a manager that has failed": {offer{yes: true, byManager: true, failed: lately}, member, false},
		"a member after that one":   {member, offer{yes: true, byManager: true, failed: lately}, true},
		"a manager that declines":   {offer{byManager: true}, member, false},
	} {
		if got := c.later.beats(c.earlier); got != c.want {
			t.Errorf("%s: wins: %v", name, got)
		}
	}
}

func TestCarrierThatDropsNewConnectionsIsReplaced(t *testing.T) {
	p, _ := twoHomes(t, 2)
	paths := PathsOf(p.m[1].Transport)
	c := p.m[1].connOf(keyID(2))

	c.tls.(interface{ NetConn() net.Conn }).NetConn().Close()
	p.waitLink(1, 2, "another carrier", func(l Link) bool { return !l.Carrier.IsZero() && l.Carrier != c.carrier })
	if paths.carriers.lastFailure(c.carrier, keyID(2)).IsZero() || !paths.carriers.lastFailure(c.carrier, keyID(5)).IsZero() {
		t.Error("the carrier is not blamed for just this machine")
	}
}

func TestMuteHostAtThePrivateAddressDoesNotBlockTheCarrier(t *testing.T) {
	p := startPlaces(t, 3)
	p.open(1, 3)
	p.open(2, 3)
	p.open(1, 2).silence()
	p.connect(2, 3)

	p.connect(1, 3, 2)
	if near, _ := p.tunnel(1, 2, "hello"); CarrierOf(near) != keyID(3) {
		t.Errorf("carried by %s", CarrierOf(near))
	}
}

func TestCloneDoesNotReplaceCarriedConnection(t *testing.T) {
	p, _ := twoHomes(t, 1)
	carried := p.m[1].connOf(keyID(2))
	p.m[9] = startStream(t, 2, &book{}, everyone, nil)

	p.misdirect(1, 2, 9)
	paths := PathsOf(p.m[1].Transport)
	paths.tryDirect(t.Context(), keyID(2))
	if link := paths.Link(keyID(2)); p.m[1].connOf(keyID(2)) != carried || link.Addr.IsValid() {
		t.Errorf("the clone was taken for the machine: %+v", link)
	}
}

func TestRemovedCarrierCarriesNoLonger(t *testing.T) {
	p, _ := twoHomes(t, 1)
	near, _ := p.tunnel(1, 2, "hello")

	p.trust.remove(3)
	p.m[1].Recheck()
	if _, err := near.Write([]byte{1}); err == nil {
		t.Error("the connection is still open")
	}
}
