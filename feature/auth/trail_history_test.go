package auth

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

func TestHistoryShowsADemotionThatTheTrailLacks(t *testing.T) {
	_, root, _ := ed25519.GenerateKey(nil)
	_, first, _ := ed25519.GenerateKey(nil)
	public, second, _ := ed25519.GenerateKey(nil)
	now := identity.ClockAt(time.Now())
	cfg := identity.BeginConfig{Name: "test", MachineName: "m1", RootKey: root, MachineKey: first, Clock: now}
	log, err := identity.Begin(cfg, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	admission, signed := log.Sign(root, now, identity.Admit{PublicKey: public, Name: "m2"})
	_, added := log.Add(admission.Bytes())
	_, demoted := log.Demote(second, now, identity.Demote{})
	if err := errors.Join(signed, added, demoted); err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]int{"m1": 0, "m2": 1, "": 0} {
		key := api.Key{Kind: "Machine", Name: name}
		once := withDemotion(nil, log.Snapshot(), key)
		if twice := withDemotion(once, log.Snapshot(), key); len(once) != want || len(twice) != want {
			t.Errorf("%q has %d and then %d entries, want %d", name, len(once), len(twice), want)
		}
	}
}
