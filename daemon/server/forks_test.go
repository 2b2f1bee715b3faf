package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer/identity"
)

func forkOfShop() *apiv1.ForkRequest { return &apiv1.ForkRequest{Source: "shop", Name: "shop-pr-1"} }

func (u user) fork(req *apiv1.ForkRequest) *apiv1.ForkResponse {
	u.m.t.Helper()
	out, err := u.Fork(u.m.t.Context(), req)
	must(u.m.t, err)
	u.m.rest()
	return out
}

// previewer returns a user who may fork the shop.
func (m *machine) previewer() user {
	return m.user("previews", identity.Role{Name: "operator", Namespace: "shop-pr-*"}, identity.Role{Name: "operator", Namespace: "shop"})
}

// fieldsOf returns the fields of an object, or nil if it is gone.
func (m *machine) fieldsOf(name string) api.Fields {
	m.t.Helper()
	key, err := kinds.Catalog().ParseKey(name)
	must(m.t, err)
	got, _ := m.admin.Get(m.t.Context(), &apiv1.GetRequest{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name})
	if len(got.GetObjects()) == 0 || got.GetObjects()[0].GetDeleting() {
		return nil
	}
	return got.GetObjects()[0].GetFields()
}

func failsWith(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

// outgoing returns a project with all settings that act outside of it.
func outgoing(namespace string) []string {
	return []string{
		workload("Deployment "+namespace+"/db", "ports: {db: 5432}, hostPorts: {db: 5432}, mounts: {data: {path: /d}}",
			"volumes: {data: {copies: 1, backup: {to: /backups, secret: backup}}}", "update: {schedule: '0 4 * * *'}", "onLoss: failover"),
		workload("Pod "+namespace+"/agent", "security: {privileged: true, add: [NET_ADMIN, CHOWN]}, devices: [/dev/kvm], "+
			"env: {A: 'postgres://u@db.shop:5432/x', B: db.shop, C: x.shop.svc.cluster, D: me@acme.shop, E: 'db.shop:application'}, "+
			"mounts: {s: {path: /s, machine: /var/run/docker.sock, readonly: true}, w: {path: /w, machine: /srv}, "+
			"r: {path: /r, machine: /etc/ssl, readonly: true}, z: {path: /z, machine: /etc/localtime}, "+
			"n: {path: /n, share: 'nfs://files/x'}}",
			"host: [network]", "access: cluster-admin", "dependsOn: [deployment/shop/db, pod/bank/db]"),
		workload("Job "+namespace+"/mail", "", "schedule: '0 3 * * *'", "timeZone: UTC", "missed: skip"),
		object("Site "+namespace+"/shop", "hosts: [shop.example.com], to: 'db:db', routes: {a: {path: /a, to: 'db:db', auth: {none: true}}, "+
			"b: {path: /b, to: 'db:db', auth: {forward: 'login.sso:http/verify'}}}"),
		object("Allow "+namespace+"/own", "from: {namespace: shop}"),
		object("Alert "+namespace+"/ops", "webhook: '${secret/alerts:url}'"),
	}
}

func TestAForkLosesWhatActsOutside(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(outgoing("shop")...)
	req := forkOfShop()
	req.Hosts = []string{"pr.example.com"}
	m.admin.fork(req)

	const app = "spec.containers.app."
	want := map[string]map[string]string{ // "" stands for none
		"deployment/shop-pr-1/db": {
			app + "hostPorts.db": "", "spec.update.schedule": "", "spec.volumes.data.backup.to": "", "spec.sleep": `"15m"`,
			"spec.onLoss": `"wait"`,
		},
		"volume/shop-pr-1/db-0-data": {"spec.backup.to": "", "spec.copies": "", "spec.disposable": "true"},
		"pod/shop-pr-1/agent": {
			"spec.host": "", "spec.access": "", app + "devices": "", app + "security.add": `["CHOWN"]`, fork.WorkloadMark: `"true"`,
			app + "mounts.s.path": "", app + "mounts.w.machine": "", app + "mounts.r.path": "", app + "mounts.n.share": "",
			app + "mounts.z.machine": `"/etc/localtime"`, app + "mounts.z.readonly": "true",
			"spec.dependsOn": `["deployment/shop-pr-1/db"]`,
			app + "env.A":    `"postgres://u@db.shop-pr-1:5432/x"`, app + "env.B": `"db.shop-pr-1"`, app + "env.C": `"x.shop-pr-1.svc.cluster"`,
			app + "env.D": `"me@acme.shop"`, app + "env.E": `"db.shop:application"`,
		},
		"job/shop-pr-1/mail": {"spec.schedule": "", "spec.manual": "true"},
		"site/shop-pr-1/shop": {
			"spec.hosts": `["pr.example.com"]`, "spec.auth.basic": `"fork-login"`, "spec.routes.a.auth.none": "",
			"spec.routes.b.auth.forward": "", "spec.routes.b.auth.basic": `"fork-login"`,
		},
		"allow/shop-pr-1/own": {"spec.from.namespace": `"shop-pr-1"`},
	}
	ci := m.previewer()
	for _, when := range []string{"at first", "after a deploy of production's files by a narrow user"} {
		for name, fields := range want {
			got := m.fieldsOf(name)
			for path, value := range fields {
				if got == nil || got[path] != value {
					t.Errorf("%s, %s has %s = %s, want %s", when, name, path, got[path], value)
				}
			}
		}
		if m.fieldsOf("alert/shop-pr-1/ops") != nil || m.fieldsOf("pod/shop-pr-1/agent").Bool(app+"security.privileged") {
			t.Errorf("%s, the fork has an alert or a privileged pod", when)
		}

		files := outgoing("shop-pr-1")
		m.admin.apply(files[1]) // its read-only directory takes a right
		ci.apply(append(files[:1], files[2:]...)...)
	}

	_, err := m.admin.Apply(t.Context(), m.request(outgoing("shop-pr-1")[0], object("Config shop/x", "values: {a: b}")))
	failsWith(t, err, "config/shop/x is outside of the fork shop-pr-1")

	patch := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: keyTo(api.Key{Kind: "Site", Namespace: "shop-pr-1", Name: "shop"})}
	patch.Fields, patch.Unset = api.Fields{"spec.hosts": api.List("other.example.com")}, []string{"spec.auth.basic"}
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{patch}})
	if got := m.fieldsOf("site/shop-pr-1/shop"); got["spec.hosts"] != `["pr.example.com"]` || !got.Has("spec.auth.basic") {
		t.Errorf("a patch has opened the site: %v", got)
	}
}

// A new kind with objects in namespaces needs a decision in package confine.
func TestForksKnowAllKinds(t *testing.T) {
	var names []string
	for _, k := range kinds.All() {
		if k.Table.Namespaced {
			names = append(names, k.Table.Name)
		}
	}
	slices.Sort(names)
	const want = "Alert Allow Config Deployment Exemption Job MaintenanceMode Pod Secret Service Site Volume"
	if got := strings.Join(names, " "); got != want {
		t.Errorf("the kinds are %s, want %s", got, want)
	}
}

func TestAForkTakesRights(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Volume shop/state", "type: directory"), database("shop", "", 1), object("Secret shop/db", "values: {a: b}"))
	previews := identity.Role{Name: "operator", Namespace: "shop-pr-*"}

	_, err := m.user("eve", previews, identity.Role{Name: "viewer", Namespace: "shop"}).Fork(t.Context(), forkOfShop())
	failsWith(t, err, "eve may not reveal secrets in namespace shop")
	_, err = m.operator("shop").Fork(t.Context(), forkOfShop())
	failsWith(t, err, "bob may not change objects in namespace shop-pr-1")

	ci := m.user("ci", identity.Role{Name: "admin", Namespace: "shop-pr-*"}, identity.Role{Name: "operator", Namespace: "shop"})
	ci.fork(forkOfShop())
	for _, req := range []*apiv1.ForkRequest{
		{Source: "shop", Name: "shop-pr-1", Allow: []string{"api.example.com"}},
		{Source: "shop", Name: "shop-pr-1", Public: new(true)},
		{Name: "shop-pr-1", Lift: true},
	} {
		_, err = ci.Fork(t.Context(), req)
		failsWith(t, err, "an admin of the fork's source")
	}

	m.admin.apply(workload("Pod shop/agent", weak+"env: {A: '${secret/db:a}'}"))
	_, err = ci.Fork(t.Context(), &apiv1.ForkRequest{Source: "shop", Name: "shop-pr-2"})
	failsWith(t, err, "the privileged pod/shop/agent uses secret/shop/db")
}

func TestAForkIsRefusedBeforeItCopies(t *testing.T) {
	m := newMachine(t)
	m.addDatabase("shop", "")
	m.admin.apply(object("Config bank/x", "values: {a: b}"), object("Site bank/x", "hosts: [bank.example.com], to: 'x:80'"),
		"{kind: Namespace, name: shop, spec: {quota: {pods: 0}}}")
	m.admin.fork(&apiv1.ForkRequest{Source: "bank", Name: "pr"})
	before := m.snapshots()
	m.onPause = func() { t.Error("the database was paused") }

	for text, req := range map[string]*apiv1.ForkRequest{
		"bank exists, and is no fork of shop":  {Source: "shop", Name: "bank"},
		"can't be named default":               {Source: "shop", Name: "default"},
		"write project/shop":                   {Source: "shop", Name: "copy", Allow: []string{"db.shop:5432"}},
		"pr exists, and has its data":          {Source: "bank", Name: "pr", Data: apiv1.ForkData_FORK_DATA_BACKUPS},
		"pr is a fork itself":                  {Source: "pr", Name: "copy"},
		"the project nothing has no objects":   {Source: "nothing", Name: "copy"},
		"belongs to a site of another project": {Source: "shop", Name: "copy", Hosts: []string{"Bank.example.com"}},
		"is not the name of one host":          {Source: "shop", Name: "copy", Hosts: []string{"*.example.com"}},
		"is no destination":                    {Source: "shop", Name: "copy", Allow: []string{"mail"}},
		"no volume of shop has backups":        {Source: "shop", Name: "copy", Data: apiv1.ForkData_FORK_DATA_BACKUPS},
		"the quota for pods is 0":              {Source: "shop", Name: "copy"},
	} {
		_, err := m.admin.Fork(t.Context(), req)
		failsWith(t, err, text)
	}
	if after := m.snapshots(); !slices.Equal(before, after) {
		t.Errorf("the snapshots were %q, and are %q", before, after)
	}
}

func TestADeployExtendsAFork(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/x", "values: {a: b}"))
	req := forkOfShop()
	req.LifetimeMs = new(time.Hour.Milliseconds())
	m.admin.fork(req)

	early := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: keyTo(fork.Key("shop-pr-1"))}
	early.Fields = api.Fields{fork.FieldEnds: api.Time(time.Unix(1, 0))}
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{early}})
	if end := m.fieldsOf("namespace/shop-pr-1").Time(fork.FieldEnds); end.Before(time.Now()) {
		t.Errorf("a patch has set the end to %s", end)
	}

	first := m.fieldsOf("namespace/shop-pr-1").Time(fork.FieldEnds)
	for ci := m.previewer(); !m.fieldsOf("namespace/shop-pr-1").Time(fork.FieldEnds).After(first); {
		if time.Until(first) < time.Hour-time.Minute {
			t.Fatal("no deploy has moved the end")
		}
		ci.apply(object("Config shop-pr-1/x", "values: {a: b}"))
	}
}

func TestTheMarksOfAForkStayInIt(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Pod shop/db", "mounts: {data: {path: /d}}", "volumes: {data: {disposable: true}}",
		"require: {starling.dev/fence: 'true'}"), "{kind: Namespace, name: shop, lifecycle: {fork: {source: bank, lifetime: 1s}}}")

	if m.fieldsOf("pod/shop/db").Has(fork.WorkloadMark) || m.fieldsOf("volume/shop/db-data").Has("spec.disposable") {
		t.Error("an export of a fork has marked production")
	}
	if m.fieldsOf("namespace/shop").Has(fork.FieldSource) {
		t.Error("an apply has made production a fork")
	}
}

func TestALabelOfAUserIsNoMark(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Pod shop/web", "", "require: {node.fence: east}"))

	if got := m.fieldsOf("pod/shop/web"); got.Map("spec.require")["node.fence"] != "east" || got.Has(fork.WorkloadMark) {
		t.Errorf("the pod requires %v", got.Map("spec.require"))
	}
}

func TestAForkNamesItsSurprises(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Site shop/web", "hosts: [shop.example.com, '*.shop.example.com'], to: 'web:80'"),
		object("Config shop/web", "values: {url: 'https://shop.example.com/'}"))
	req := forkOfShop()
	req.Hosts, req.Allow = []string{"www.shop.example.com"}, []string{"project/nothing"}

	notes := fmt.Sprint(m.admin.fork(req).GetNotes(), m.admin.fork(forkOfShop()).GetNotes())
	for _, want := range []string{
		"takes the visitors of www.shop.example.com", "project/nothing leads nowhere", "still has a URL of shop.example.com", "it has no apps",
	} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes %s lack %q", notes, want)
		}
	}
}

func TestAForkOutlivesItsSource(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/x", "values: {a: b}"))
	m.admin.fork(forkOfShop())
	m.deleteConfig("shop/x")

	req := forkOfShop()
	req.LifetimeMs = new(time.Hour.Milliseconds())
	m.admin.fork(req)
	for _, needsSource := range []*apiv1.ForkRequest{{Refresh: true}, {Hosts: []string{"pr.example.com"}}, {Public: new(true)}} {
		needsSource.Source, needsSource.Name = req.GetSource(), req.GetName()
		_, err := m.admin.Fork(t.Context(), needsSource)
		failsWith(t, err, "the project shop has no objects")
	}
}

func TestAForkTakesInternationalHostsAsTyped(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Site shop/web", "hosts: [bücher.example], to: 'web:80'"))
	m.admin.fork(&apiv1.ForkRequest{Source: "shop", Name: "pr", Hosts: []string{"Bücher.example=pr.bücher.example"}})

	got, err := m.admin.Get(t.Context(), &apiv1.GetRequest{Kind: "Site", Namespace: "pr", Name: "web", Urls: true})
	must(t, err)
	site := got.GetObjects()[0]
	if hosts := site.GetFields()["spec.hosts"]; hosts != `["pr.xn--bcher-kva.example"]` {
		t.Errorf("the fork has the hosts %s", hosts)
	}
	if urls := site.GetUrls(); !slices.Equal(urls, []string{"http://pr.bücher.example/"}) {
		t.Errorf("the fork has the URLs %q", urls)
	}
}
