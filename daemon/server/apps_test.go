package server_test

import (
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

// apps returns the summaries of the apps that a user sees, by name.
func (u user) apps(key *apiv1.Key) map[string]*apiv1.Summary {
	u.m.t.Helper()
	got, err := u.Status(u.m.t.Context(), &apiv1.StatusRequest{Key: key, Apps: true, OmitObjects: true})
	must(u.m.t, err)

	byName := map[string]*apiv1.Summary{}
	for _, app := range got.GetApps() {
		byName[app.GetObject().GetKey().GetName()] = app
	}
	return byName
}

func TestAppsHaveTheURLsThatLeadToThem(t *testing.T) {
	const http = "ports: {http: 8080}"
	m := newMachine(t)
	m.admin.apply(
		workload("Deployment shop/web", http), workload("Deployment shop/api", http), workload("Deployment shop/next", http),
		object("Site shop/web", `hosts: ["*.shop.test", shop.test], to: "web:http", split: {next: 0},
			routes: {api: {path: /api, to: "api:http"}, admin: {path: /admin, to: "web:http"}}`),
		workload("Deployment shop/inner", http), object("Site shop/mesh", `internal: true, to: "inner:http"`),
		workload("Deployment shop/any", http), object("Site shop/any", `to: "any:http"`),
		workload("Deployment shop/db", "ports: {sql: 5432, ui: 80}, hostPorts: {sql: 5432, ui: 7000}"),
		workload("Pod wiki/wiki", http, "labels: {app: wiki}"), workload("Deployment wiki/shadowed", http),
		"{kind: Pool, name: lan, spec: {prefixes: [198.51.100.7/32]}}",
		object("Service wiki/shadowed", "select: {app: wiki}, pool: lan, ports: {http: {port: 80}}"),
		object("Site wiki/wiki", `hosts: [www.wiki.test, wiki.test], canonicalHost: wiki.test, to: "shadowed:http", tls: {secret: pem}`),
	)
	machines, err := m.admin.Machines(t.Context(), &apiv1.MachinesRequest{})
	must(t, err)
	address := machines.GetMachines()[0].GetAddress()
	if strings.Contains(address, ":") {
		address = "[" + address + "]"
	}

	apps := m.admin.apps(nil)
	for name, want := range map[string][]string{
		"web": {"http://shop.test/", "*.shop.test/"}, "api": {"http://shop.test/api", "*.shop.test/api"},
		"any": {"http://" + address + "/"}, "db": {"http://" + address + ":7000/", address + ":5432"},
		"wiki": {"https://wiki.test/", "http://198.51.100.7/"}, "next": nil, "inner": nil, "shadowed": nil,
	} {
		if got := apps[name].GetUrls(); apps[name] == nil || !slices.Equal(got, want) {
			t.Errorf("%s has the URLs %q, want %q", name, got, want)
		}
	}
	if own := m.operator("wiki").apps(nil); len(own) != 2 || own["wiki"] == nil {
		t.Errorf("an operator of wiki sees %v", own)
	}
}

func TestAppsHaveOnePlainState(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(
		workload("Deployment shop/web", "", "replicas: 30"), workload("Deployment shop/none", "", "replicas: 0"),
		workload("Job shop/nightly", "", `schedule: "0 3 1 1 *"`), workload("Pod shop/picky", "", "require: {zone: moon}"),
	)

	apps := m.admin.apps(nil)
	for name, want := range map[string]string{"web": "ready", "none": "stopped", "nightly": "scheduled", "picky": "blocked"} {
		if got := apps[name].GetState(); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}

	web := m.admin.apps(&apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: "web"})["web"]
	if web.GetReady() != 30 || web.GetWanted() != 30 || len(web.GetPods()[0].GetFirst()) != 30 {
		t.Errorf("the summary lacks some of the 30 pods: %v", web)
	}
}
