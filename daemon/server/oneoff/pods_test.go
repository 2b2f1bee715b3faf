package oneoff_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/oneoff"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/test/rig"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// twoMachines returns the driver of the first machine of a cluster.
func twoMachines(t *testing.T) *peer.Driver {
	book := map[crdt.MachineID]*gossip.Transport{}
	var rigs []*rig.Rig
	for n := 1; n <= 2; n++ {
		r, err := rig.Open(rig.Config{Dir: t.TempDir(), Machine: n, Machines: 2, Logger: slog.New(slog.DiscardHandler)})
		must(t, err)
		t.Cleanup(func() { must(t, r.Close()) })
		_, err = r.Listen(book)
		must(t, err)
		rigs = append(rigs, r)
	}

	for _, r := range rigs {
		r.Start()
		r.Connect(book)
	}
	for _, r := range rigs {
		must(t, r.AtRest(t.Context()))
	}
	until(t, rigs[0].Driver, func(c *peer.Core) bool {
		isReady := func(name string) bool {
			seen, ok := c.See(api.Key{Kind: "Machine", Name: name})
			return ok && seen.Object.Status().Bool("status.ready")
		}
		return isReady("m1") && isReady("m2")
	})
	return rigs[0].Driver
}

// until returns when a condition holds.
func until(t *testing.T, d *peer.Driver, holds func(*peer.Core) bool) {
	for isDone := false; ; {
		turned := d.Turned()
		must(t, d.Query(t.Context(), func(c *peer.Core) { isDone = holds(c) }))
		if isDone {
			return
		}
		<-turned
	}
}

func podsOf(d *peer.Driver) *oneoff.Pods {
	p := &oneoff.Pods{Write: d.Write, Log: slog.New(slog.DiscardHandler)}
	p.Read = func(ctx context.Context, read func(*peer.Core) *api.Error) error {
		var fault *api.Error
		if err := d.Query(ctx, func(c *peer.Core) { fault = read(c) }); err != nil || fault == nil {
			return err
		}
		return fault
	}
	return p
}

// A pod otherwise keeps running until another machine is ready for it, and the move of its volumes waits for that.
func TestAPodThatHasToLeaveIsDeletedWhileItsCommandRuns(t *testing.T) {
	d := twoMachines(t)
	p := podsOf(d)
	spec := rig.PodFields()
	spec[pod.FieldOneOff] = api.Str("m1")
	one := oneoff.PodWith(api.Key{Kind: "Pod", Namespace: "default", Name: "web-run-a"}, spec)

	var machine string
	err := p.Hold(t.Context(), "user:alice", one, func() error {
		must(t, d.Query(t.Context(), func(c *peer.Core) {
			seen, _ := c.See(one.Key)
			machine = seen.Object.Status().String("status.machine")
		}))
		drained := api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}
		drain := peer.Edit{Kind: peer.EditPatch, Key: api.Key{Kind: "Machine", Name: machine}, Fields: drained}
		if answer, err := d.Write(t.Context(), peer.Write{Author: "user:alice", Edits: []peer.Edit{drain}}); err != nil || answer.Err != nil {
			t.Fatalf("drain %s: %v, %v", machine, err, answer.Err)
		}

		until(t, d, func(c *peer.Core) bool {
			seen, ok := c.See(one.Key)
			return !ok || seen.Object.Deleted
		})
		return nil
	})
	if err == nil || !strings.Contains(err.Error(), "had to leave "+machine) {
		t.Errorf("got %v, want an error that says that the pod had to leave %s", err, machine)
	}
}

func TestASweepErasesTheSecretOfALostCommandAndNoOther(t *testing.T) {
	d := twoMachines(t)
	own, other := secret.Key("shop", "web-run-a"), secret.Key("shop", "test-run-a")
	edits := []peer.Edit{{Key: own, Fields: api.Fields{pod.FieldOneOff: api.Str("m1")}}, {Key: other}}
	if answer, err := d.Write(t.Context(), peer.Write{Author: "user:alice", Edits: edits}); err != nil || answer.Err != nil {
		t.Fatalf("create the secrets: %v, %v", err, answer.Err)
	}

	podsOf(d).Sweep(t.Context())
	must(t, d.Query(t.Context(), func(c *peer.Core) {
		for key, want := range map[api.Key]bool{own: false, other: true} {
			seen, exists := c.See(key)
			_, isKept := peer.KeptDeletion(c, key)
			if got := (exists && !seen.Object.Deleted) || isKept; got != want {
				t.Errorf("%s remains: %t, want %t", key, got, want)
			}
		}
	}))
}
