package server_test

import (
	"slices"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestARollbackKeepsAPortOpenForUDP(t *testing.T) {
	m := newMachine(t)
	const port = "ports: {dns: 53}, hostPorts: {dns: 6053}"
	m.admin.apply(workload("Deployment shop/dns", port))
	m.admin.apply(object("Exemption shop/both-protocols", "covers: ['deployment/shop/dns 6053']"))
	m.admin.apply(workload("Deployment shop/dns", port+", args: [b]", "protocols: [6053/udp]"))

	m.goBack(&apiv1.RollbackRequest{Key: shopProject})
	spec := m.fieldsOf("deployment/shop/dns")
	if spec.Has("spec.containers.app.args") || !slices.Equal(spec.Strings("spec.protocols"), []string{"6053/udp"}) {
		t.Errorf("got %v, want the first revision with the present protocols", spec)
	}
}

func TestTheUndoingOfAChangeSetLeavesItsExemptionsAlone(t *testing.T) {
	m := newMachine(t)
	m.release("a")
	both := m.release("b", object("Exemption shop/open-project", "covers: [namespace/shop]"))

	m.goBack(&apiv1.RollbackRequest{ChangeSet: both.GetChangeSet()})
	if !m.fieldsOf("exemption/shop/open-project").Has("spec.covers") {
		t.Error("the rollback has ended the exemption")
	}
}

func TestARollbackLeavesExemptionsAlone(t *testing.T) {
	m := newMachine(t)
	exempt := func(topic string) string { return object("Exemption shop/"+topic, "covers: [namespace/shop]") }
	m.release("a")
	m.release("b")
	m.admin.apply(exempt("open-project"))

	m.goBack(&apiv1.RollbackRequest{Key: shopProject})
	if got := m.fieldsOf("deployment/shop/web").Strings("spec.containers.app.args"); len(got) != 1 || got[0] != "a" {
		t.Errorf("got the arguments %q, want those of the first release", got)
	}
	if !m.fieldsOf("exemption/shop/open-project").Has("spec.covers") {
		t.Error("the rollback has ended the exemption")
	}
}
