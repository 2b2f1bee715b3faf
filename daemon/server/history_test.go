package server_test

import (
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestHistoryAndRollbackSayWhatChanged(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Deployment shop/web", "env: {COLOUR: old}"), workload("Deployment wiki/web", ""))
	m.admin.apply(strings.Replace(workload("Deployment shop/web", "env: {COLOUR: new}"), "app:1", "app:2", 1))

	const undone = "image app:2 -> app:1, env.COLOUR changed"
	back, err := m.admin.Rollback(t.Context(), &apiv1.RollbackRequest{Key: &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}})
	must(t, err)
	if o := back.GetOutcomes()[0]; o.GetRestored() != "1" || o.GetChanges() != undone {
		t.Errorf("the rollback says %v", o)
	}

	project, err := m.admin.History(t.Context(), &apiv1.HistoryRequest{Key: &apiv1.Key{Namespace: "shop"}, By: []string{"user:*"}})
	must(t, err)
	var got []string
	for _, e := range project.GetEntries() {
		got = append(got, e.GetChanges())
	}
	if want := []string{"created", "image app:1 -> app:2, env.COLOUR changed", undone}; !slices.Equal(got, want) {
		t.Errorf("the history of shop has %q, want %q", got, want)
	}
}
