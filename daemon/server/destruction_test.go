package server_test

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
)

var (
	shopApp    = api.Key{Kind: "Pod", Namespace: "shop", Name: "db"}
	shopData   = volume.Key("shop", "db-data")
	shopSecret = secret.Key("shop", "db")

	shopSpecs = []string{
		object("Secret shop/db", "generate: {password: 16}"),
		workload("Pod shop/db", "mounts: {data: {path: /data}}", "volumes: {data: {type: directory}}"),
	}
)

// shop is a machine with a project whose volume holds one file.
type shop struct {
	*machine
	bob               user
	created, password string
}

func newShop(t *testing.T) shop {
	s := shop{machine: newMachine(t)}
	s.vault.Ask = func(context.Context, api.Key, []string) iter.Seq[[]byte] { return func(func([]byte) bool) {} }
	s.rig.Go(s.vault.Run)

	s.bob = s.operator("shop")
	s.created = s.bob.write(s.request(shopSpecs...)).GetChangeSet()
	s.password = s.reveal()
	must(t, os.WriteFile(filepath.Join(s.home(), "order"), nil, 0o600))
	return s
}

func (s shop) reveal() string {
	got, _ := s.admin.Reveal(s.t.Context(), &apiv1.RevealRequest{Key: keyTo(shopSecret), Name: "password"})
	return got.GetValue()
}

// home returns the directory of the volume's present data, or "".
func (s shop) home() string {
	for _, item := range s.volumes.List(s.t.Context(), nil) {
		if item.Key == shopData && item.Role == record.Home {
			return item.Dir
		}
	}
	return ""
}

func (s shop) wantIntact() {
	s.t.Helper()
	if _, err := os.Stat(filepath.Join(s.home(), "order")); err != nil || s.reveal() != s.password {
		s.t.Errorf("the password was %q, and is %q; the file: %v", s.password, s.reveal(), err)
	}
}

func (s shop) rollBack(req *apiv1.RollbackRequest) {
	s.t.Helper()
	_, err := s.bob.Rollback(s.t.Context(), req)
	must(s.t, err)
	s.rest()
}

func confirmedDeletion(keys ...api.Key) *apiv1.ApplyRequest {
	req := &apiv1.ApplyRequest{Confirmed: true}
	for _, key := range keys {
		req.Edits = append(req.Edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: keyTo(key)})
	}
	return req
}

// wantQuestion checks that a request needs a confirmation, with one line for each of some objects.
func (u user) wantQuestion(req *apiv1.ApplyRequest, about ...api.Key) {
	u.m.t.Helper()
	req.Confirmed = false
	_, err := u.Apply(u.m.t.Context(), req)
	if !client.Is(err, api.Unconfirmed) || strings.Count(err.Error(), "\n") != len(about) {
		u.m.t.Fatalf("got %v, want a question about %v", err, about)
	}
	for _, key := range about {
		if !strings.Contains(err.Error(), "\n"+key.String()+" ") {
			u.m.t.Errorf("the question lacks %s: %v", key, err)
		}
	}
}

func TestDataGoesOnlyWithAConfirmation(t *testing.T) {
	s := newShop(t)
	s.bob.wantQuestion(confirmedDeletion(shopApp, shopData, shopSecret), shopData, shopSecret)

	switching := confirmedDeletion(shopSecret)
	switching.Edits[0].Kind, switching.Edits[0].SwitchTo = apiv1.EditKind_EDIT_KIND_SWITCH, &apiv1.SwitchTo{Target: "deleted"}
	s.bob.wantQuestion(switching, shopSecret)

	s.rollBack(&apiv1.RollbackRequest{ChangeSet: s.created})
	s.wantIntact()
}

func TestADeletedProjectComesBackWithItsData(t *testing.T) {
	s := newShop(t)
	s.bob.write(confirmedDeletion(shopApp, shopData, shopSecret))
	must(t, s.volumes.Tidy(t.Context(), volume.Kept-time.Minute))

	s.bob.wantQuestion(s.request(shopSpecs...), shopData, shopSecret)
	s.rollBack(&apiv1.RollbackRequest{Key: &apiv1.Key{Namespace: "shop"}})
	s.wantIntact()
}

func TestADeletionIsUndoneAfterTheProjectWasCreatedAgain(t *testing.T) {
	for _, byChangeSet := range []bool{false, true} {
		s := newShop(t)
		deletion := s.bob.write(confirmedDeletion(shopApp, shopData, shopSecret)).GetChangeSet()
		again := s.request(shopSpecs...)
		again.Confirmed = true
		s.bob.write(again)

		out, err := s.bob.Rollback(t.Context(), &apiv1.RollbackRequest{Key: &apiv1.Key{Namespace: "shop"}, To: "1"})
		if said := fmt.Sprint(out.GetWarnings(), err); strings.Count(said, "`peer rollback "+deletion+"`") != 2 {
			t.Errorf("the project's rollback says %s, want the remedy for the volume and the secret", said)
		}

		if byChangeSet {
			s.rollBack(&apiv1.RollbackRequest{ChangeSet: deletion})
		} else {
			s.rollBack(&apiv1.RollbackRequest{Key: keyTo(shopData)})
			s.rollBack(&apiv1.RollbackRequest{Key: keyTo(shopSecret)})
		}
		s.wantIntact()

		if _, err := s.bob.Rollback(t.Context(), &apiv1.RollbackRequest{Key: keyTo(shopData)}); !client.Is(err, api.NotFound) {
			t.Errorf("a second rollback of the volume gives %v, although it has that data already", err)
		}
		s.wantIntact()
	}
}

func TestTheValuesOfADeletedSecretExpire(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(shopSpecs[0])
	m.admin.write(confirmedDeletion(shopSecret))

	for _, passed := range []time.Duration{volume.Kept - time.Minute, volume.Kept + time.Minute} {
		m.vault.Now = func() time.Time { return time.Now().Add(passed) }
		retains, err := m.vault.Sync(t.Context(), shopSecret)
		if held := m.vault.List()[shopSecret]; err != nil || retains != (passed < volume.Kept) || retains != (len(held) == 1) {
			t.Errorf("after %v, the vault has %v, and retains them: %t, %v", passed, held, retains, err)
		}
	}
}

func TestOnlyAnAdminErasesAtOnce(t *testing.T) {
	for _, deletedBefore := range []bool{false, true} {
		s := newShop(t)
		s.bob.write(confirmedDeletion(shopApp))
		if deletedBefore {
			s.bob.write(confirmedDeletion(shopData, shopSecret))
		}
		req := confirmedDeletion(shopData, shopSecret)
		req.Now = true
		s.bob.mayNot(req, "may not erase data at once")

		s.admin.write(req)
		if values, data := s.vault.List(), s.volumes.List(t.Context(), nil); len(values)+len(data) > 0 {
			t.Errorf("deleted before: %t; left are %v and %v", deletedBefore, values, data)
		}
		s.bob.apply(shopSpecs...) // nothing could come back, so there is no question
	}
}

func TestThePasswordOfBackupsGoesOnlyByItsName(t *testing.T) {
	s := newShop(t)
	s.volumes.Secret = func(context.Context, api.Key) (map[string]string, error) { return nil, os.ErrNotExist }
	_, err := s.admin.Apply(t.Context(), s.request(object("Volume shop/files", "backup: {to: /backups, secret: db}")))
	must(t, err)
	s.admin.apply(object("Volume shop/files", "type: directory")) // its backups remain

	req := confirmedDeletion(shopApp, shopSecret)
	req.Edits[1].Implied = true
	s.bob.write(req)
	s.wantIntact()

	s.bob.write(confirmedDeletion(shopSecret))
	if s.reveal() != "" {
		t.Error("the secret stays although it was named")
	}
}

func TestADeployAsksBeforeItGivesADeletedSecretOtherValues(t *testing.T) {
	s := newShop(t)
	s.bob.write(confirmedDeletion(shopApp, shopSecret))

	defaults := object("Secret shop/db", "values: {password: postgres}")
	s.bob.wantQuestion(s.request(defaults, shopSpecs[1]), shopSecret)
	s.bob.apply(defaults) // as `peer secret set` does
}

func TestTheVolumeOfAnImageComesBackWithItsOwner(t *testing.T) {
	m, kept := newMachine(t), volume.Key("shop", "db-image-volumes")
	app := workload("Pod shop/db", "args: [x]", "restart: always")
	m.admin.apply(app)
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{
		{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: keyTo(kept), Fields: volume.NewImplicit(shopApp.String(), "m1")},
	}})
	before := m.known(t.Context(), kept).Live

	m.admin.write(confirmedDeletion(shopApp, kept))
	m.admin.wantQuestion(m.request(app), kept)

	_, err := m.admin.Rollback(t.Context(), &apiv1.RollbackRequest{Key: keyTo(shopApp)})
	must(t, err)
	m.rest()
	if after := m.known(t.Context(), kept).Live; before == nil || after == nil || !after.Implicit() {
		t.Errorf("the volume was %v, and is %v", before, after)
	}
}

func TestAMemberGetsNoValueOfAnUnusedOrDeletedSecret(t *testing.T) {
	m := newMachine(t)
	logins := secret.Key(api.DefaultNamespace, "registries") // each member uses it
	m.admin.apply(shopSpecs[0], object("Secret default/registries", "values: {registry.test: 'user:password'}"))
	member := auth.Caller{Kind: auth.Member}
	must(t, m.rig.Driver.Query(t.Context(), func(c *peer.Core) { member.Machine, _ = c.IDOf("m1") }))

	refs := m.vault.List()[logins]
	wantValues := func(caller auth.Caller, want int) {
		t.Helper()
		got, err := m.calledBy(caller).ExportSecret(t.Context(), &apiv1.ExportSecretRequest{Key: keyTo(logins), Refs: refs})
		if err != nil || len(got.GetSalted()) != want {
			t.Errorf("%v got %d values, want %d: %v", caller.Kind, len(got.GetSalted()), want, err)
		}
	}

	_, err := m.calledBy(member).ExportSecret(t.Context(), &apiv1.ExportSecretRequest{Key: keyTo(shopSecret)})
	denied(t, "an unused secret", err, "nothing on it uses them")

	wantValues(member, 1)
	m.admin.write(confirmedDeletion(logins))
	wantValues(member, 0)
	wantValues(auth.Caller{Kind: auth.Manager, Machine: member.Machine}, 1)
}

func TestAMemberGetsOnlyTheValuesThatItsPodsName(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Secret shop/db", "values: {web: for-the-web, db: for-the-db}"),
		workload("Pod shop/web", "env: {A: '${secret/db:web}'}"))
	m.rest()
	member := auth.Caller{Kind: auth.Member}
	must(t, m.rig.Driver.Query(t.Context(), func(c *peer.Core) { member.Machine, _ = c.IDOf("m1") }))

	req := &apiv1.ExportSecretRequest{Key: keyTo(shopSecret), Refs: m.vault.List()[shopSecret]}
	got, err := m.calledBy(member).ExportSecret(t.Context(), req)
	must(t, err)
	if salted := got.GetSalted(); len(salted) != 1 || !strings.HasSuffix(string(salted[0]), "for-the-web") {
		t.Errorf("it got %q", salted)
	}
}

func TestAChangeSetIsUndoneAlthoughAnObjectOfItIsGone(t *testing.T) {
	s := newShop(t)
	leaving := api.Key{Kind: "Config", Namespace: "shop", Name: "leaving"}
	set := s.bob.write(s.request(object("Secret shop/db", "values: {password: other}"), object("Config shop/leaving", "values: {a: b}")))
	s.bob.write(confirmedDeletion(leaving))

	s.rollBack(&apiv1.RollbackRequest{ChangeSet: set.GetChangeSet()})
	s.wantIntact()
}

func TestARollbackWithDataFindsADiscardedSnapshot(t *testing.T) {
	s := newShop(t)
	update := s.request(strings.Replace(shopSpecs[1], "mounts:", "args: [new], mounts:", 1))
	update.Snapshot = true
	set := s.bob.write(update).GetChangeSet()

	discard := &apiv1.DiscardDataRequest{Key: keyTo(shopData), Machine: "m1", Name: s.snapshots()[0], Confirmed: true}
	_, err := s.bob.DiscardData(t.Context(), discard)
	must(t, err)
	must(t, os.Remove(filepath.Join(s.home(), "order")))

	_, err = s.bob.RollbackWithData(t.Context(), &apiv1.RollbackWithDataRequest{Rollback: &apiv1.RollbackRequest{ChangeSet: set}})
	must(t, err)
	s.rest()
	s.wantIntact()
}

func TestAWorkloadMaySayThatItsFilesAreDisposable(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Pod shop/db", "args: [x]", "disposable: true"))
	if !m.fieldsOf(shopApp.String()).Bool("spec.disposable") {
		t.Error("the field was taken for the mark of a fork's volume, and removed")
	}
}
