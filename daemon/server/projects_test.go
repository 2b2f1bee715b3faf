package server_test

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer/identity"
)

func TestTheRevisionsOfAProjectTakeItsRights(t *testing.T) {
	m := newMachine(t)
	ctx, shop := t.Context(), &apiv1.Key{Namespace: "shop"}
	bob, eve, viewer := m.operator("shop"), m.operator("bank"), m.user("carol", identity.Role{Name: "viewer", Namespace: "shop"})
	m.admin.apply(workload("Deployment shop/web", "args: [a], security: {privileged: true}"))
	m.admin.apply(workload("Deployment shop/web", "args: [b]"))
	both, err := m.admin.Apply(ctx, m.request(workload("Deployment shop/web", "args: [c]"), workload("Deployment bank/web", "args: [c]")))
	must(t, err)

	for name, u := range map[string]user{"another namespace": eve, "a viewer": viewer} {
		_, err = u.Rollback(ctx, &apiv1.RollbackRequest{Key: shop, To: "99"})
		denied(t, "a rollback by "+name, err, "shop")
		_, err = u.Update(ctx, &apiv1.UpdateRequest{Key: shop})
		denied(t, "an update by "+name, err, "shop")
	}
	_, err = eve.History(ctx, &apiv1.HistoryRequest{Key: shop, Revisions: true})
	denied(t, "the history of another namespace", err, "shop")
	_, err = bob.Rollback(ctx, &apiv1.RollbackRequest{Key: shop, To: "1"})
	denied(t, "a rollback to a privileged spec", err, "privileged")

	failure := &apiv1.FailRevisionRequest{ChangeSet: both.GetChangeSet(), Reason: "bank/web has printed a secret"}
	_, err = bob.FailRevision(ctx, failure)
	denied(t, "the failure of a change set of two namespaces", err, "bank")
	_, err = m.admin.FailRevision(ctx, failure)
	must(t, err)

	got, err := bob.History(ctx, &apiv1.HistoryRequest{Key: shop, Revisions: true})
	must(t, err)
	if last := got.GetRevisions()[2]; last.GetOutcome() != "failed" || strings.Contains(last.String(), "bank") {
		t.Errorf("got %v, want a failed revision that says nothing of the other namespace", last)
	}
}

var shopProject = &apiv1.Key{Namespace: "shop"}

// release applies a version of shop/web, with that version as its commit.
func (m *machine) release(version string, more ...string) *apiv1.ApplyResponse {
	m.t.Helper()
	req := m.request(append(more, workload("Deployment shop/web", "args: ["+version+"]"))...)
	req.Commit = version
	return m.admin.write(req)
}

func (m *machine) goBack(req *apiv1.RollbackRequest) {
	m.t.Helper()
	_, err := m.admin.Rollback(m.t.Context(), req)
	must(m.t, err)
	m.rest()
}

// refusal returns the error of a rollback of shop without a revision.
func (m *machine) refusal() string {
	m.t.Helper()
	_, err := m.admin.Rollback(m.t.Context(), &apiv1.RollbackRequest{Key: shopProject})
	if err == nil {
		m.t.Fatal("the project has gone back, want a refusal")
	}
	return err.Error()
}

func (m *machine) shopRevisions() []*apiv1.Revision {
	m.t.Helper()
	got, err := m.admin.History(m.t.Context(), &apiv1.HistoryRequest{Key: shopProject, Revisions: true})
	must(m.t, err)
	return got.GetRevisions()
}

// waysBack has the ways to undo the last change set of shop.
var waysBack = map[string]func(m *machine, set string){
	"the project":    func(m *machine, _ string) { m.goBack(&apiv1.RollbackRequest{Key: shopProject, Message: "a note"}) },
	"the change set": func(m *machine, set string) { m.goBack(&apiv1.RollbackRequest{ChangeSet: set}) },
	"a failure": func(m *machine, set string) {
		_, err := m.admin.FailRevision(m.t.Context(), &apiv1.FailRevisionRequest{ChangeSet: set, Reason: "it crashes", GoBack: true})
		must(m.t, err)
	},
}

func TestASecondRollbackOfAProjectNeedsARevision(t *testing.T) {
	for name, goBack := range waysBack {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.release("aaaaaaa")
			m.release("bbbbbbb")
			goBack(m, m.release("ccccccc").GetChangeSet())
			if got, want := m.refusal(), "`peer rollback project/shop --to 1`"; !strings.Contains(got, want) {
				t.Errorf("got %q, want %s", got, want)
			}
			m.goBack(&apiv1.RollbackRequest{Key: shopProject, To: "3"})
		})
	}
}

func TestARollbackHasTheCommitThatItRestores(t *testing.T) {
	for name, goBack := range waysBack {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.release("aaaaaaa")
			goBack(m, m.release("bbbbbbb").GetChangeSet())
			goBack(m, m.release("ccccccc").GetChangeSet())
			for _, i := range []int{2, 4} {
				if got := m.shopRevisions()[i].GetCommit(); got != "aaaaaaa" {
					t.Errorf("revision %d has the commit %q, want that of the first", i+1, got)
				}
			}
		})
	}
}

func TestARollbackNeverChoosesAProjectWithoutApps(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Secret shop/variables", "values: {token: right}"))
	m.release("aaaaaaa")
	m.refusal()

	web := &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}
	deletion := &apiv1.ApplyRequest{Edits: []*apiv1.Edit{{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: web}}}
	m.admin.write(deletion)
	if got := m.shopRevisions()[2].GetOutcome(); got != "deleted" {
		t.Errorf("the deletion has the outcome %q", got)
	}
	m.goBack(&apiv1.RollbackRequest{Key: shopProject})
	m.refusal()

	m.admin.write(deletion)
	m.release("bbbbbbb")
	m.goBack(&apiv1.RollbackRequest{Key: shopProject})
	if got := m.shopRevisions()[6].GetMessage(); !strings.Contains(got, "revision 4") {
		t.Errorf("got %q, want the revision before the deletion", got)
	}
}

func TestARollbackNamesTheSecretThatItLeaves(t *testing.T) {
	m := newMachine(t)
	m.release("aaaaaaa", object("Secret shop/variables", "values: {token: right}"))
	m.release("bbbbbbb")
	m.release("bbbbbbb", object("Secret shop/variables", "values: {token: wrong}"))
	if got := m.refusal(); !strings.Contains(got, "`peer rollback secret/shop/variables --to 1`") || strings.Contains(got, "further back") {
		t.Errorf("got %q, want only the rollback of the secret", got)
	}
	m.goBack(&apiv1.RollbackRequest{Key: &apiv1.Key{Kind: "Secret", Namespace: "shop", Name: "variables"}, To: "1"})
}

func TestTheFailureOfNewObjectsNamesTheWayBack(t *testing.T) {
	m := newMachine(t)
	report := func(done *apiv1.ApplyResponse) string {
		req := &apiv1.FailRevisionRequest{ChangeSet: done.GetChangeSet(), Reason: "no image", GoBack: true}
		end, err := m.admin.FailRevision(t.Context(), req)
		must(t, err)
		return end.GetReport()
	}

	if got := report(m.release("aaaaaaa")); !strings.Contains(got, "no earlier version") {
		t.Errorf("the first release reports %q", got)
	}
	m.release("bbbbbbb")
	got := report(m.release("bbbbbbb", workload("Deployment shop/search", "")))
	if !strings.Contains(got, "Only new objects have failed") || !strings.Contains(got, "`peer rollback project/shop --to 2`") {
		t.Errorf("a new service reports %q", got)
	}
}
