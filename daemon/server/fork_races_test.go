package server_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects/forks"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
)

// whilePaused runs a function once, during the next snapshot.
func (m *machine) whilePaused(do func()) {
	m.onPause = func() {
		m.onPause = nil
		do()
	}
}

func (m *machine) read(ctx context.Context, do func(*peer.Core) *api.Error) error {
	var fault *api.Error
	if err := m.rig.Driver.Query(ctx, func(c *peer.Core) { fault = do(c) }); err != nil || fault == nil {
		return err
	}
	return fault
}

func (m *machine) lift(name string) {
	_, err := m.admin.Fork(m.t.Context(), &apiv1.ForkRequest{Name: name, Lift: true})
	must(m.t, err)
}

func (m *machine) deleteConfig(name string) {
	deletion := m.request(object("Config "+name, "values: {a: b}"))
	deletion.Edits[0].Kind, deletion.Edits[0].Fields = apiv1.EditKind_EDIT_KIND_DELETE, nil
	m.admin.write(deletion)
}

func TestAForkTakesOverNoProjectThatWasMadeDuringItsCopy(t *testing.T) {
	m := newMachine(t)
	m.addDatabase("shop", "")
	m.whilePaused(func() {
		_, err := m.admin.Apply(t.Context(), m.request(object("Config shop-pr-1/own", "values: {a: b}")))
		must(t, err)
	})

	_, err := m.admin.Fork(t.Context(), forkOfShop())
	failsWith(t, err, "shop-pr-1 exists, and is no fork of shop")
}

func TestARefreshSparesAProjectThatWasLiftedDuringItsCopy(t *testing.T) {
	m := newMachine(t)
	m.addDatabase("shop", "")
	req := forkOfShop()
	m.admin.fork(req)
	m.whilePaused(func() { m.lift("shop-pr-1") })

	req.Refresh = true
	_, err := m.admin.Fork(t.Context(), req)
	failsWith(t, err, "the fork shop-pr-1 was made, changed, lifted or deleted meanwhile")
}

func TestADeployMarksNoProjectThatWasLiftedDuringItsSnapshots(t *testing.T) {
	m := newMachine(t)
	m.addDatabase("shop", "")
	m.admin.fork(forkOfShop())
	m.whilePaused(func() { m.lift("shop-pr-1") })

	_, err := m.admin.Apply(t.Context(), m.requestWithSnapshots(database("shop-pr-1", "", 3)))
	failsWith(t, err, "lifted or deleted meanwhile")
}

// The expiry has found the fork to be due, and is asking the voters.
func TestTheExpirySparesAForkThatWasLiftedMeanwhile(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/x", "values: {a: b}"))
	req := forkOfShop()
	req.LifetimeMs = new(int64(1000))
	m.admin.fork(req)

	ctx, stop := context.WithCancel(t.Context())
	writer := forks.Writer{
		Confirm: func(context.Context, []api.Key) error {
			m.lift("shop-pr-1")
			return nil
		},
		Commit: func(ctx context.Context, c forks.Change) (*apiv1.ApplyResponse, error) {
			defer stop()
			failsWith(t, m.read(ctx, c.Guard), "it has changed meanwhile")
			return nil, context.Canceled
		},
	}
	must(t, forks.Expiry{Read: m.read, Writer: writer, Log: slog.New(slog.DiscardHandler)}.Run(ctx, m.rig.Driver.Turned))
}

func TestALateDeployOfAPreviewChangesNothing(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/x", "values: {a: b}"))
	m.admin.fork(forkOfShop())
	m.deleteConfig("shop-pr-1/x")

	late := m.request(object("Config shop-pr-1/x", "values: {a: c}"), object("Config shop/x", "values: {a: c}"))
	_, err := m.admin.Apply(t.Context(), late)
	failsWith(t, err, "shop-pr-1 was a fork, and is gone with its fence")

	_, err = m.admin.Get(t.Context(), &apiv1.GetRequest{Kind: "Namespace", Name: "shop-pr-1"})
	failsWith(t, err, "shop-pr-1 was a fork of shop, and is gone")

	m.lift("shop-pr-1")
	m.admin.write(late)
	if m.fieldsOf("namespace/shop-pr-1").Has(fork.FieldSource) {
		t.Error("the lifted name has become a fork again")
	}
}

// addUnconfined writes an object as a peer does that has not heard of the fork.
func (m *machine) addUnconfined(document string) {
	e := m.request(document).GetEdits()[0]
	edit := peer.Edit{Kind: peer.EditApply, Key: rpc.KeyOf(e.GetKey()), Fields: e.GetFields()}
	answer, err := m.rig.Driver.Write(m.t.Context(), peer.Write{Author: "user:bob", Edits: []peer.Edit{edit}})
	if err != nil || answer.Err != nil {
		m.t.Fatal(err, answer.Err)
	}
}

func TestTheExpirySparesAForkWhoseNameAnOrdinaryProjectHas(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/x", "values: {a: b}"))
	for _, name := range []string{"a-shared", "b-alone"} { // in the order of their deletion
		m.admin.fork(&apiv1.ForkRequest{Source: "shop", Name: name, LifetimeMs: new(int64(1000))})
	}
	m.addUnconfined(object("Volume a-shared/orders", "type: directory"))

	ctx, stop := context.WithCancel(t.Context())
	writer := forks.Writer{
		Confirm: func(context.Context, []api.Key) error { return nil },
		Commit: func(_ context.Context, c forks.Change) (*apiv1.ApplyResponse, error) {
			defer stop()
			if c.Fork != "b-alone" {
				t.Errorf("it deletes %s", c.Fork)
			}
			return nil, context.Canceled
		},
	}
	must(t, forks.Expiry{Read: m.read, Writer: writer, Log: slog.New(slog.DiscardHandler)}.Run(ctx, m.rig.Driver.Turned))

	deletion := m.request(object("Volume a-shared/orders", "type: directory"))
	deletion.Edits[0].Kind, deletion.Edits[0].Fields = apiv1.EditKind_EDIT_KIND_DELETE, nil
	_, err := m.admin.Apply(t.Context(), deletion)
	failsWith(t, err, "needs your confirmation")
}

func TestALateExtensionOfAForkSaysThatTheOldEndMayApply(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/x", "values: {a: b}"))
	req := forkOfShop()
	req.LifetimeMs = new(time.Minute.Milliseconds())
	m.admin.fork(req)

	req.LifetimeMs = new(time.Hour.Milliseconds())
	for _, want := range []bool{true, false} {
		got, err := m.admin.Fork(t.Context(), req)
		must(t, err)
		if warnings := fmt.Sprint(got.GetApplied().GetWarnings()); strings.Contains(warnings, "may still be deleted") != want {
			t.Errorf("it warns %s; want a warning only while the end is near", warnings)
		}
	}
}
