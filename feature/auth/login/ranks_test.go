//go:build system

package login

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

func idOf(key ed25519.PrivateKey) crdt.MachineID {
	return identity.IDOf(key.Public().(ed25519.PublicKey))
}

// join admits a machine, and returns its key.
func (c *cluster) join(t *testing.T, name string, member bool) ed25519.PrivateKey {
	t.Helper()
	key, sponsor, now := newKey(t), c.key.Public().(ed25519.PublicKey), time.Now()
	in := identity.Invitation{Sponsor: idOf(c.key), Addresses: []string{"127.0.0.1:1"}, Now: now, Life: time.Hour, Member: member}
	token, _, err := c.log.Invite(c.key, in, rand.Reader)
	check(t, err)
	hello, err := c.log.Hello(sponsor)
	check(t, err)
	request, err := identity.Newcomer{Token: token, Key: key, Name: name}.Request(hello, sponsor, [32]byte{}, now)
	check(t, err)
	_, err = c.log.Redeem(c.key, identity.Redemption{Request: request, PeerKey: request.PublicKey, Now: now})
	check(t, err)
	return key
}

func (c *cluster) demote(t *testing.T, key ed25519.PrivateKey) {
	t.Helper()
	_, err := c.log.Demote(key, identity.ClockAt(time.Now()), identity.Demote{})
	check(t, err)
}

func TestAClientRefusesAMemberWithAValidProof(t *testing.T) {
	c := newCluster(t, "ed25519")
	stolen := c.serve(t, c.join(t, "m2", true))
	_, err := c.signIn(t, Credential{}.At(stolen), time.Hour)
	fails(t, err, "no manager")

	got, err := c.signIn(t, Credential{}.At(stolen, c.serve(t, c.key)), time.Hour)
	check(t, err)
	check(t, dial(t, got))
}

func TestAClientRemembersADemotion(t *testing.T) {
	c := newCluster(t, "ed25519")
	key := c.join(t, "m2", false)
	stolen := c.serve(t, key)
	got, err := c.signIn(t, Credential{}.At(stolen), time.Hour)
	check(t, err)

	c.demote(t, key)
	kept := 0
	got.Addresses = []string{c.serve(t, c.key)}
	got.Keep = func(pinned Credential) { got, kept = pinned, kept+1 }
	for range 2 {
		conn, err := got.Dial(t.Context())
		check(t, err)
		check(t, conn.Close())
	}
	if kept != 1 {
		t.Errorf("the login was stored %d times", kept)
	}

	got.Addresses = []string{stolen}
	fails(t, dial(t, got), "lacks changes")
}

func TestADemotedMachineServesNobody(t *testing.T) {
	c := newCluster(t, "ed25519")
	key := c.join(t, "m2", false)
	got, err := c.signIn(t, Credential{}.At(c.serve(t, key)), time.Hour)
	check(t, err)

	var trust atomic.Pointer[identity.Snapshot]
	trust.Store(c.log.Snapshot())
	proof := Proof{Genesis: c.log.Genesis(), Records: c.log.Since(0)}
	door := NewDoor(DoorConfig{
		Self: idOf(key), Trust: trust.Load, Now: time.Now, Refused: func(string, error) {},
		Proof: func(context.Context) (Proof, error) { return proof, nil },
	})
	config, err := identity.ServerConfig(key, trust.Load(), identity.ALPNUser)
	check(t, err)
	got.Dialer = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go door.Serve(t.Context(), tls.Server(far, config), func() {})
		return near, nil
	}

	conn, err := got.Dial(t.Context())
	check(t, err)
	admitted, err := door.Accept()
	check(t, err)

	c.demote(t, key)
	trust.Store(c.log.Snapshot())
	_, _, err = admitted.(*Conn).User()
	fails(t, err, "no manager any more")
	check(t, conn.SetDeadline(time.Now().Add(20*time.Second)))
	if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the connection ends with %v", err)
	}

	_, err = got.Dial(t.Context())
	fails(t, err, "reaches no manager")
}
