package server_test

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer/identity"
)

func TestAForkGetsNoSecretOfItsLeftOutParts(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(
		object("Secret shop/app", "values: {db: made-up-1, hook: 'https://hooks.example/made-up-2', spare: made-up-3}"),
		object("Secret shop/stored", "values: {HOOK: 'https://hooks.example/made-up-2', DB: made-up-1}"),
		object("Secret shop/backup", "generate: {password: 24}"),
		object("Secret shop/share", "values: {username: ada, password: made-up-4}"),
		object("Secret shop/staff", "values: {ada: made-up-5}"),
		object("Secret shop/dns", "values: {token: made-up-6}"),
		workload("Deployment shop/db", "ports: {db: 5432}, env: {A: '${secret/app:db}'}, "+
			"mounts: {data: {path: /d}, n: {path: /n, share: 'smb://files/x', credentials: share}}",
			"volumes: {data: {backup: {to: /backups, secret: backup}}}"),
		object("Site shop/shop", "hosts: [shop.example.com], to: 'db:db', auth: {basic: staff}, "+
			"tls: {acme: {email: a@example.com, directory: 'https://127.0.0.1:1', dns: {provider: cloudflare, secret: dns}}}"),
		object("Alert shop/ops", "webhook: '${secret/app:hook}'"),
	)
	hasValues := func(name string, want ...string) {
		t.Helper()
		if got := m.fieldsOf("secret/shop-pr-1/" + name).Keys("spec.values"); !slices.Equal(got, want) {
			t.Errorf("the fork's secret %s has %q, want %q", name, got, want)
		}
	}

	req := forkOfShop()
	req.Hosts = []string{"pr.example.com"}
	m.admin.fork(req)
	hasValues("app", "db", "spare")
	hasValues("stored", "DB")
	for _, name := range []string{"backup", "share", "staff", "dns"} {
		hasValues(name)
	}

	req.Public = new(true) // the site gets its own login back
	m.admin.fork(req)
	hasValues("staff", "ada")
	hasValues("dns")
	hasValues("app", "db", "spare")
}

func TestADeployGivesAForkNoSecretOfItsLeftOutParts(t *testing.T) {
	m := newMachine(t)
	files := func(namespace string) []string {
		return []string{
			object("Secret "+namespace+"/hook", "values: {url: 'https://hooks.example/made-up-1'}"),
			object("Secret "+namespace+"/app", "values: {db: made-up-2, hook: 'https://hooks.example/made-up-3', spare: made-up-4}"),
			workload("Deployment "+namespace+"/db", "env: {A: '${secret/app:db}'}"),
			object("Alert "+namespace+"/ops", "webhook: '${secret/hook:url}'"),
			object("Alert "+namespace+"/team", "webhook: '${secret/app:hook}'"),
		}
	}
	m.admin.apply(files("shop")...)
	m.admin.fork(forkOfShop())
	m.admin.apply(files("shop-pr-1")...)

	got := m.fieldsOf("secret/shop-pr-1/app").Keys("spec.values")
	if hook := m.fieldsOf("secret/shop-pr-1/hook"); hook != nil || !slices.Equal(got, []string{"db", "spare"}) {
		t.Errorf("the fork has the values %q, and the secret hook with %v", got, hook)
	}
}

func TestOnlyReadersOfTheSourcesSecretsUseAFork(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Secret shop/db", "values: {a: b}"))
	ci := m.previewer()
	ci.fork(forkOfShop())
	reveal := &apiv1.RevealRequest{Key: keyTo(api.Key{Kind: "Secret", Namespace: "shop-pr-1", Name: "db"}), Name: "a"}
	_, err := ci.Reveal(t.Context(), reveal)
	must(t, err)

	const refusal = "eve may not reveal secrets in namespace shop"
	eve := m.user("eve", identity.Role{Name: "admin", Namespace: "shop-pr-*"}, identity.Role{Name: "viewer", Namespace: "shop"})
	_, err = eve.Reveal(t.Context(), reveal)
	failsWith(t, err, refusal)
	_, err = eve.Apply(t.Context(), m.request(workload("Pod shop-pr-1/print", "env: {A: '${secret/db:a}'}")))
	failsWith(t, err, refusal)

	eve.apply(object("Config shop-pr-2/x", "values: {a: b}")) // no fork
}
