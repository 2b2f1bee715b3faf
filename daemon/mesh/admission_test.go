package mesh

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"log/slog"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/test/rig"
)

// door is the admission of a running m1, with one token for a member.
type door struct {
	Redeemer
	t     *testing.T
	token identity.Token
}

func newDoor(t *testing.T) door {
	log := slog.New(slog.DiscardHandler)
	r, err := rig.Open(rig.Config{Dir: t.TempDir(), Machine: 1, Machines: 1, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	r.Start()
	t.Cleanup(func() { _ = r.Close() })
	if err := r.AtRest(t.Context()); err != nil {
		t.Fatal(err)
	}

	d := door{Redeemer: Redeemer{Core: r.Driver, Key: rig.KeyOf("m1"), Log: log}, t: t}
	err = r.Driver.Manage(t.Context(), func(l *identity.Log, now time.Time) (err error) {
		d.token, _, err = l.Invite(d.Key, identity.Invitation{
			Sponsor: rig.MachineID("m1"), Addresses: []string{"[::1]:7947"}, Now: now, Life: time.Hour, Member: true,
		}, rand.Reader)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// join redeems the token under a name, always with the same key.
func (d door) join(ctx context.Context, name string) {
	d.t.Helper()
	key, sponsor := rig.KeyOf("newcomer"), d.Key.Public().(ed25519.PublicKey)
	hello, err := d.Core.Hello(sponsor)
	if err != nil {
		d.t.Fatal(err)
	}
	request, err := identity.Newcomer{Token: d.token, Key: key, Name: name}.Request(hello, sponsor, [32]byte{}, time.Now())
	if err != nil {
		d.t.Fatal(err)
	}
	if _, err := d.Redeem(ctx, identity.Redemption{Request: request, PeerKey: request.PublicKey}); err != nil {
		d.t.Fatal(err)
	}
}

func (d door) drain(name string) {
	d.t.Helper()
	fields := api.Fields{"lifecycle.target": api.Str("drained")}
	edit := peer.Edit{Kind: peer.EditApply, Key: api.Key{Kind: "Machine", Name: name}, Fields: fields}
	if a, err := d.Core.Write(d.t.Context(), peer.Write{Author: "user:root", Edits: []peer.Edit{edit}}); err != nil || a.Err != nil {
		d.t.Fatal(err, a.Err)
	}
}

func (d door) isDrained(name string) (drained bool) {
	d.t.Helper()
	err := d.Core.Query(d.t.Context(), func(c *peer.Core) {
		seen, known := c.See(api.Key{Kind: "Machine", Name: name})
		drained = known && seen.Object.Fields.String("lifecycle.target") == "drained"
	})
	if err != nil {
		d.t.Fatal(err)
	}
	return drained
}

// A machine keeps its token, and a repeated request succeeds, since the first answer may have been lost.
func TestOnlyTheFirstRedemptionEndsADrain(t *testing.T) {
	d := newDoor(t)
	d.drain("m2")
	if d.join(t.Context(), "m2"); d.isDrained("m2") {
		t.Error("a machine that has joined is drained")
	}

	for _, name := range []string{"m1", "m2"} {
		d.drain(name)
		if d.join(t.Context(), name); !d.isDrained(name) {
			t.Errorf("a repeated request under the name %s has ended its drain", name)
		}
	}
}

// onWrite is a writer that calls a function.
type onWrite func()

func (f onWrite) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

func TestAnAdmissionEndsADrainAlthoughItsConnectionBreaks(t *testing.T) {
	d := newDoor(t)
	connection, breaks := context.WithCancel(t.Context())
	defer breaks()
	d.Log = slog.New(slog.NewTextHandler(onWrite(breaks), nil)) // it logs between the admission and the end of the drain

	d.drain("m2")
	if d.join(connection, "m2"); connection.Err() == nil || d.isDrained("m2") {
		t.Errorf("the machine is still drained, or its connection did not break (%v)", connection.Err())
	}
}
