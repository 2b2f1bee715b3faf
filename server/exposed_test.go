package server_test

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

func TestDoctorNamesCredentialsInTheHistoryUntilTheyChange(t *testing.T) {
	m := newMachine(t)
	expect := func(when string, want ...string) {
		t.Helper()
		found, err := m.admin.Doctor(t.Context(), &apiv1.DoctorRequest{})
		must(t, err)

		var got []string
		for _, f := range found.GetFindings() {
			_, names, _ := strings.Cut(strings.TrimSuffix(f.GetRule(), ", which are still in use"), " in ")
			got = append(got, f.GetWhat()+": "+names)
			if f.GetCode() != finding.CredentialExposed || strings.Contains(f.String(), "made-up") {
				t.Errorf("%s: %+v", when, f)
			}
		}
		if strings.Join(got, "; ") != strings.Join(want, "; ") {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}

	var edits []peer.Edit
	for _, e := range m.request(
		workload("Deployment shop/web", "args: [-pmade-up-3], env: {DB_PASSWORD: made-up-1, MODE: production, A_TOKEN: '${secret/app:a}'}"),
		object("Config shop/app", `files: {app.ini: "host = db\npassword = made-up-2\n", index.html: hello}`),
	).GetEdits() {
		edits = append(edits, peer.Edit{Key: wire.KeyOf(e.GetKey()), Fields: e.GetFields()})
	}
	_, err := m.rig.Driver.Write(t.Context(), peer.Write{Author: "user:ada", Edits: edits}) // as an earlier release has
	must(t, err)
	expect("in the specs", "config/shop/app: app.ini", "deployment/shop/web: DB_PASSWORD")

	m.admin.apply(workload("Deployment shop/web", "env: {MODE: production}"), object("Config shop/app", "files: {index.html: hello}"),
		object("Secret shop/app", "values: {a: made-up-1, DB_PWD: made-up-3, MODE: production}"))
	expect("moved into a secret", "deployment/shop/web: DB_PASSWORD, spec.containers.app.args")

	m.admin.apply(object("Secret shop/app", "values: {a: made-up-4, DB_PWD: made-up-5}"))
	expect("changed")
}
