package server_test

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/identity"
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
