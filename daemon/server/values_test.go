package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/secret"
)

var staff = secret.Key("shop", "staff")

// applyAs applies the secret staff and some other documents, with the source of its values.
func (m *machine) applyAs(source secret.Source, spec string, others ...string) *apiv1.ApplyResponse {
	m.t.Helper()
	req := m.request(append([]string{object("Secret shop/staff", spec)}, others...)...)
	req.Edits[0].ValuesAre = string(source)
	return m.admin.write(req)
}

func (m *machine) patchAs(source secret.Source, names ...string) *apiv1.ApplyResponse {
	m.t.Helper()
	edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: keyTo(staff), Fields: api.Fields{}, ValuesAre: string(source)}
	for _, name := range names {
		edit.Fields[api.Child(secret.Values, name)] = api.Str("patched")
	}
	return m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}})
}

// writeUnrecorded adds values to the secret staff without a source, as commands and earlier releases do.
func (m *machine) writeUnrecorded(note string, names ...string) {
	m.t.Helper()
	req := m.request(object("Secret shop/staff", "values: {"+strings.Join(names, ": x, ")+": x}"))
	req.Message = note
	m.admin.write(req)
}

// wantStaff checks the names in the secret after a change, and that its answer has a note.
func (m *machine) wantStaff(out *apiv1.ApplyResponse, names, note string) {
	m.t.Helper()
	got, err := m.admin.Get(m.t.Context(), &apiv1.GetRequest{Kind: staff.Kind, Namespace: staff.Namespace, Name: staff.Name})
	must(m.t, err)

	has := api.Fields(got.GetObjects()[0].GetFields()).Keys(secret.Values)
	if !slices.Equal(has, strings.Fields(names)) || !strings.Contains(strings.Join(out.GetWarnings(), "\n"), note) {
		m.t.Errorf("the secret has %v with the notes %q, want %s with %q", has, out.GetWarnings(), names, note)
	}
}

func TestAValueThatLeavesItsFileLeavesTheSecret(t *testing.T) {
	m := newMachine(t)
	m.writeUnrecorded("set early", "early")
	m.wantStaff(m.applyAs(secret.FromSpec, "values: {ada: a, bob: b, eve: e}, generate: {max: 16}"), "ada bob early eve max", "keeps early")
	m.patchAs("", "carol", "eve")
	m.wantStaff(m.applyAs("", "values: {dan: d}"), "ada bob carol dan early eve max", "")

	m.wantStaff(m.applyAs(secret.FromSpec, "values: {ada: a}"), "ada carol dan early eve", "loses bob, max")
	again := m.applyAs(secret.FromSpec, "values: {ada: a}")
	if again.GetOutcomes()[0].GetResult() != "unchanged" || len(again.GetWarnings()) > 0 {
		t.Errorf("the second apply: %v", again)
	}
	m.wantStaff(m.applyAs(secret.AllValues, "values: {dan: d}"), "dan", "loses ada, carol, early, eve")
}

func TestTheHistoryTellsWhichValuesCameFromAFile(t *testing.T) {
	m := newMachine(t)
	m.writeUnrecorded("", "first")
	m.writeUnrecorded("", "ada", "bob", "key")
	m.writeUnrecorded("set carol", "carol")
	m.writeUnrecorded("import .env", "dan", "eve")
	m.writeUnrecorded("", "alone")
	m.admin.apply(workload("Pod shop/web", "env: {KEY: '${secret/staff:key}'}"))

	out := m.applyAs(secret.FromSpec, "values: {ada: x, eve: x}", workload("Pod shop/web", ""))
	m.wantStaff(out, "ada alone carol dan eve key", "loses bob, first")
	m.wantStaff(m.applyAs(secret.FromSpec, "values: {ada: x, eve: x}"), "ada alone carol dan eve", "loses key")
}

func TestTheFirstFileRemovesAVisitorWhoWasAddedAlone(t *testing.T) {
	m := newMachine(t)
	m.writeUnrecorded("import .htpasswd", "ada")
	m.writeUnrecorded("import .htpasswd", "bob")
	m.writeUnrecorded("set carol", "carol")
	m.writeUnrecorded("a new colleague", "dan")
	m.admin.apply(object("Site shop/door", "to: 'web:80', auth: {basic: staff}"))

	m.wantStaff(m.patchAs(secret.FromHtpasswd, "ada"), "ada carol dan", "loses bob")
	m.wantStaff(m.applyAs(secret.FromSpec, "values: {eve: x}"), "ada carol eve", "loses dan")
	m.wantStaff(m.patchAs(secret.FromHtpasswd), "carol eve", "loses ada")
}

func TestAnEmptyFileRemovesTheLastVisitor(t *testing.T) {
	m := newMachine(t)
	m.writeUnrecorded("import users", "ada")
	m.wantStaff(m.patchAs(secret.FromHtpasswd), "ada", "keeps ada") // it may be a file of variables

	m.admin.apply(object("Site shop/door", "to: 'web:80', auth: {basic: staff}"))
	m.wantStaff(m.patchAs(secret.FromHtpasswd), "", "loses ada")
}

func TestManyUnusedVersionsOfVariablesLeaveTheSecret(t *testing.T) {
	m := newMachine(t)
	var many []string
	for i := range 201 {
		many = append(many, fmt.Sprintf("A@%d: x", i))
	}
	m.admin.write(m.request(object("Secret shop/variables", "values: {PASSWORD: p, "+strings.Join(many, ", ")+"}"),
		workload("Pod shop/web", "env: {A: '${secret/variables:A@7}'}")))
	m.admin.write(m.request(object("Secret shop/variables", "values: {B@1: y}")))

	got, err := m.admin.Get(t.Context(), &apiv1.GetRequest{Kind: "Secret", Namespace: "shop", Name: secret.Variables})
	must(t, err)
	if has := api.Fields(got.GetObjects()[0].GetFields()).Keys(secret.Values); !slices.Equal(has, []string{"A@7", "B@1", "PASSWORD"}) {
		t.Errorf("the secret has %v, want the credential, the new version and the one in use", has)
	}
}

func TestAUserWhoLeavesAnHtpasswdFileLeavesTheSecret(t *testing.T) {
	m := newMachine(t)
	m.applyAs(secret.FromSpec, "values: {root: r}")
	m.patchAs(secret.FromHtpasswd, "ada", "bob")
	m.patchAs("", "carol")

	m.wantStaff(m.patchAs(secret.FromHtpasswd, "ada"), "ada carol root", "loses bob")
	m.wantStaff(m.applyAs(secret.FromSpec, "values: {dan: d}"), "ada carol dan", "loses root")
}

func TestAValueStaysWhileSomethingDependsOnIt(t *testing.T) {
	m := newMachine(t)
	m.applyAs(secret.FromSpec, "values: {ada: a, key: k}", workload("Pod shop/web", "env: {KEY: '${secret/staff:key}'}"))
	m.wantStaff(m.applyAs(secret.FromSpec, "values: {ada: a}", workload("Pod shop/web", "")), "ada key", "since pod/shop/web still names it")
	m.wantStaff(m.applyAs(secret.FromSpec, "values: {password: p}"), "password", "loses ada, key")

	data := object("Volume shop/data", "type: directory, backup: {to: 's3://backups.test/shop', secret: staff}")
	m.wantStaff(m.applyAs(secret.FromSpec, "values: {login: l}", data), "login password", "keeps password, since backups")
	m.wantStaff(m.applyAs(secret.AllValues, "values: {ada: a}"), "ada login password", "keeps login, since backups")
}

func TestARollbackAdmitsNoRemovedVisitorUnnoticed(t *testing.T) {
	m := newMachine(t)
	rollBack := func(req *apiv1.RollbackRequest) *apiv1.ApplyResponse {
		out, err := m.admin.Rollback(t.Context(), req)
		must(t, err)
		return out
	}
	door := func(users string) string { return object("Site shop/door", "to: 'web:80', auth: {basic: "+users+"}") }

	m.applyAs(secret.AllValues, "values: {ada: a, bob: b}", door("staff"), workload("Pod shop/web", ""))
	removal := m.applyAs(secret.AllValues, "values: {ada: a}", workload("Pod shop/web", "args: [new]"))
	m.wantStaff(rollBack(&apiv1.RollbackRequest{ChangeSet: removal.GetChangeSet()}), "ada", "stays without bob")
	m.wantStaff(rollBack(&apiv1.RollbackRequest{Key: keyTo(staff), To: "1"}), "ada bob", "site/shop/door admits bob again")

	m.admin.apply(object("Secret shop/few", "values: {ada: a}"), door("few"))
	m.wantStaff(rollBack(&apiv1.RollbackRequest{Key: &apiv1.Key{Namespace: "shop"}}), "ada bob", "site/shop/door admits bob again")
}
