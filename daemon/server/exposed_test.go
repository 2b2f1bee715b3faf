package server_test

import (
	"strings"
	"testing"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// wantExposed checks the objects and the names in the findings of doctor.
func (m *machine) wantExposed(when string, want ...string) {
	t := m.t
	t.Helper()
	found, err := m.admin.Doctor(t.Context(), &apiv1.DoctorRequest{})
	must(t, err)

	var got []string
	for _, f := range found.GetFindings() {
		_, names, _ := strings.Cut(f.GetRule(), "still in use: ")
		got = append(got, f.GetWhat()+": "+names)
		if f.GetCode() != finding.CredentialExposed || strings.Contains(f.String(), "made-up") {
			t.Errorf("%s: %+v", when, f)
		}
	}
	if strings.Join(got, "; ") != strings.Join(want, "; ") {
		t.Errorf("%s: got %q, want %q", when, got, want)
	}
}

// writeUnchecked writes specs that may have passwords, as an earlier release has.
func (m *machine) writeUnchecked(specs ...string) {
	var edits []peer.Edit
	for _, e := range m.request(specs...).GetEdits() {
		edits = append(edits, peer.Edit{Key: rpc.KeyOf(e.GetKey()), Fields: e.GetFields()})
	}
	_, err := m.rig.Driver.Write(m.t.Context(), peer.Write{Author: "user:ada", Edits: edits})
	must(m.t, err)
}

func TestDoctorNamesCredentialsInTheHistoryUntilTheyChange(t *testing.T) {
	m := newMachine(t)
	m.writeUnchecked(
		workload("Deployment shop/web", "args: [-pmade-up-3], env: {DB_PASSWORD: made-up-1, MODE: production, A_TOKEN: '${secret/app:a}'}"),
		object("Config shop/app", `files: {app.ini: "host = db\npassword = made-up-2\n", index.html: hello}`),
	)
	m.wantExposed("in the specs", "config/shop/app: app.ini", "deployment/shop/web: DB_PASSWORD")

	m.admin.apply(workload("Deployment shop/web", "env: {MODE: production}"), object("Config shop/app", "files: {index.html: hello}"),
		object("Secret shop/app", "values: {a: made-up-1, DB_PWD: made-up-3, MODE: production}"))
	m.wantExposed("moved into a secret", "deployment/shop/web: DB_PASSWORD, spec.containers.app.args")

	m.admin.apply(object("Secret shop/app", "values: {a: made-up-4, DB_PWD: made-up-5}"))
	m.wantExposed("changed")
}

func TestDoctorNamesTheVariablesOfAProjectAndSparesItsOrphans(t *testing.T) {
	m := newMachine(t)
	m.writeUnchecked(
		workload("Deployment shop/web", "args: [--requirepass, made-up-1], mounts: {m: {path: /m, config: my-cnf}}"),
		object("Config shop/my-cnf", `files: {my.cnf: "password = made-up-2\n"}`),
		object("Config shop/compose-objects", `values: {objects: Config/my-cnf, variables: '{"REDIS_PASSWORD": "made-up-1", "A": "b"}'}`),
	)
	m.wantExposed("at first", "config/shop/compose-objects: REDIS_PASSWORD", "config/shop/my-cnf: my.cnf",
		"deployment/shop/web: REDIS_PASSWORD in spec.containers.app.args")

	m.admin.apply(workload("Deployment shop/web", ""), object("Config shop/compose-objects", "values: {objects: Config/my-cnf}"))
	m.wantExposed("after a rotation")
}
