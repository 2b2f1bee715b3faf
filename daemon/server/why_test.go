package server_test

import (
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestWhyGivesTheHintsOfAKind(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(
		object("Allow shop/wide", "from: {labels: {app: web}}, to: {labels: {app: db}}"),
		object("Allow shop/narrow", "from: {labels: {app: web}}, to: {labels: {app: db}}, ports: {sql: {port: 5432}}"))

	got, err := m.admin.Why(t.Context(), &apiv1.WhyRequest{Key: &apiv1.Key{Kind: "Allow", Namespace: "shop", Name: "narrow"}})
	must(t, err)
	if !slices.ContainsFunc(got.GetFindings(), func(f *apiv1.Finding) bool { return strings.Contains(f.GetRule(), "Allows add up") }) {
		t.Errorf("got %v, want a hint that the other Allow covers this one", got.GetFindings())
	}
}
