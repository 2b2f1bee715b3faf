package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/identity"
)

const (
	weak      = "security: {add: [NET_ADMIN]}, "
	usesState = "the privileged pod/shop/db uses volume/shop/state"
)

// database returns the pod db, which mounts the volume state.
func database(namespace, settings string, version int) string {
	return workload("Pod "+namespace+"/db", fmt.Sprintf("%smounts: {v: {path: /v, volume: state}}, args: [v%d]", settings, version))
}

// web returns a pod of the namespace shop that depends on the database of a namespace.
func web(namespace string, version int) string {
	return workload("Pod shop/web", fmt.Sprintf("args: [v%d]", version), "dependsOn: [pod/"+namespace+"/db]")
}

// addDatabase adds a database with one snapshot, and returns the change set that took it.
func (m *machine) addDatabase(namespace, settings string) (changeSet string) {
	m.t.Helper()
	m.admin.apply(object("Volume "+namespace+"/state", "type: directory"), database(namespace, settings, 1))
	out := m.admin.write(m.requestWithSnapshots(database(namespace, settings, 2)))
	if len(out.GetSnapshots()) != 1 {
		m.t.Fatalf("no snapshot was taken: %v", out)
	}
	return out.GetChangeSet()
}

func TestARefusedApplyLeavesTheSnapshotsUnchanged(t *testing.T) {
	for _, c := range []struct{ namespace, settings, reason string }{
		{"shop", weak, usesState},
		{"bank", "", "bob may not change objects in namespace bank"},
	} {
		m := newMachine(t)
		m.addDatabase(c.namespace, c.settings)
		bob, before := m.operator("shop"), m.snapshots()
		bob.apply(web(c.namespace, 1))

		m.onPause = func() { t.Error("the database was paused") }
		for range 5 {
			bob.mayNot(m.requestWithSnapshots(web(c.namespace, 2)), c.reason)
		}
		if after := m.snapshots(); !slices.Equal(before, after) {
			t.Errorf("the snapshots in %s were %q, and are %q", c.namespace, before, after)
		}

		plan, err := bob.Plan(t.Context(), m.request(strings.Replace(web(c.namespace, 1), "app:1", "app:2", 1)))
		if err != nil || strings.Contains(plan.String(), "--snapshot") {
			t.Errorf("the plan suggests what would be refused: %v, %v", plan, err)
		}
		bob.apply(web(c.namespace, 2))
	}
}

func TestSnapshotsAreDiscardedIfTheRightEndsWhileTheyAreTaken(t *testing.T) {
	m := newMachine(t)
	m.addDatabase("shop", "")
	bob := m.operator("shop")
	bob.apply(web("shop", 1))
	bob.write(m.requestWithSnapshots(web("shop", 2)))
	before := m.snapshots()

	agent := m.request(workload("Pod shop/agent", weak+"mounts: {v: {path: /v, volume: state}}", "dependsOn: [pod/shop/missing]"))
	m.onPause = func() {
		if _, err := m.admin.Apply(t.Context(), agent); err != nil {
			t.Error(err)
		}
	}
	_, err := bob.Apply(t.Context(), m.requestWithSnapshots(web("shop", 3)))
	denied(t, "apply", err, "the privileged pod/shop/agent uses volume/shop/state")
	if after := m.snapshots(); !slices.Equal(before, after) {
		t.Errorf("the snapshots were %q, and are %q", before, after)
	}
}

func TestARollbackWithDataTakesTheRightsOfItsVolumes(t *testing.T) {
	m := newMachine(t)
	ofBank, ofShop := m.addDatabase("bank", ""), m.addDatabase("shop", weak)
	m.admin.apply(web("bank", 1))
	m.admin.write(m.requestWithSnapshots(web("bank", 2)))
	bob := m.operator("shop")

	const closed = "bob may not change objects in namespace bank"
	for which, reason := range map[*apiv1.RollbackRequest]string{
		{ChangeSet: ofBank}:                                            closed,
		{Key: &apiv1.Key{Namespace: "bank"}}:                           closed,
		{Key: &apiv1.Key{Kind: "Pod", Namespace: "bank", Name: "db"}}:  closed,
		{Key: &apiv1.Key{Kind: "Pod", Namespace: "shop", Name: "web"}}: closed,
		{ChangeSet: ofShop}:                                            usesState,
		{Key: &apiv1.Key{Namespace: "shop"}}:                           usesState,
	} {
		for _, plan := range []bool{true, false} {
			_, err := bob.RollbackWithData(t.Context(), &apiv1.RollbackWithDataRequest{Rollback: which, Plan: plan})
			denied(t, fmt.Sprintf("%v, plan: %t", which, plan), err, reason)
		}
	}

	own := &apiv1.RollbackWithDataRequest{Rollback: &apiv1.RollbackRequest{ChangeSet: ofBank}, Plan: true}
	_, err := m.operator("bank").RollbackWithData(t.Context(), own)
	must(t, err)
}

func TestTheDataOfAPrivilegedPodTakesPrivilege(t *testing.T) {
	m := newMachine(t)
	m.addDatabase("shop", weak)
	m.admin.apply(object("Volume shop/own", "type: directory"))
	bob, before := m.operator("shop"), m.snapshots()
	state, own, foreign := keyTo(volume.Key("shop", "state")), keyTo(volume.Key("shop", "own")), keyTo(volume.Key("bank", "state"))

	for req, reason := range map[*apiv1.BackupsRequest]string{
		{Machine: "m1", Key: state}:              usesState,
		{Machine: "m1", Key: state, Into: own}:   usesState,
		{Machine: "m1", Key: own, Into: state}:   usesState,
		{Machine: "m1", Key: foreign, Into: own}: "in namespace bank",
		{Machine: "m1", Key: own, Into: foreign}: "in namespace bank",
	} {
		_, err := bob.Backups(t.Context(), req)
		denied(t, req.String(), err, reason)
	}
	if _, err := bob.Backups(t.Context(), &apiv1.BackupsRequest{Machine: "m1", Key: own}); connect.CodeOf(err) != connect.CodeNotFound {
		t.Errorf("for a volume without backups, got %v", err)
	}

	data := &apiv1.DiscardDataRequest{Key: state, Machine: "m1", Name: before[0], Confirmed: true}
	_, err := bob.DiscardData(t.Context(), data)
	denied(t, "discard", err, usesState)
	_, err = bob.DiscardData(t.Context(), &apiv1.DiscardDataRequest{Key: own, Machine: "m1", Name: before[0], Confirmed: true})
	if after := m.snapshots(); err == nil || !slices.Equal(before, after) {
		t.Errorf("the snapshots were %q, and are %q: %v", before, after, err)
	}

	_, err = m.user("carol", identity.Role{Name: "operator"}, identity.Role{Name: "privileged"}).DiscardData(t.Context(), data)
	if left := m.snapshots(); err != nil || len(left) > 0 {
		t.Errorf("a privileged user has left %q: %v", left, err)
	}
}

func TestPlanningALossTakesARoleForTheCluster(t *testing.T) {
	m := newMachine(t)
	m.addDatabase("bank", "")
	bob, viewer := m.operator("shop"), m.user("vera", identity.Role{Name: "viewer"})

	_, err := bob.PlanLoss(t.Context(), &apiv1.PlanLossRequest{Lose: []string{"m1"}})
	denied(t, "plan --lose", err, "bob may not read objects and logs in the whole cluster")
	for _, lose := range [][]string{{"m1"}, nil} {
		req := &apiv1.PlanLossRequest{Lose: lose, Brief: true}
		if got, err := viewer.PlanLoss(t.Context(), req); err != nil || got.GetView() == nil { // it also fills the cache
			t.Errorf("a viewer of the cluster got %v, %v", got, err)
		}
		if got, err := bob.PlanLoss(t.Context(), req); err != nil || got.String() != "" {
			t.Errorf("bob got %v, %v", got, err)
		}
	}

	got, err := viewer.PlanLoss(t.Context(), &apiv1.PlanLossRequest{Lose: []string{"m1"}})
	if err != nil || !strings.Contains(got.String(), "bank") {
		t.Errorf("a viewer of the cluster got %v, %v", got, err)
	}
}

func TestTheSurveyOfANamespaceShowsNoOther(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(
		workload("Pod bank/db", "env: {A: '${config/confidential:a}'}"),
		workload("Pod shop/own", "env: {A: '${config/missing:a}'}"),
		web("bank", 1),
	)

	for namespace, seesBank := range map[string]bool{"": true, "shop": false} {
		survey, err := server.Survey(t.Context(), m.server, namespace)
		must(t, err)
		text := fmt.Sprintf("%+v", survey.Problems)
		if !strings.Contains(text, "config/shop/missing") || strings.Contains(text, "confidential") != seesBank {
			t.Errorf("the survey of %q has %s", namespace, text)
		}
	}
}
