package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
)

const (
	settings   = "{kind: Config, name: c, namespace: shop, spec: {values: {mode: old}}}\n---\n"
	configured = `{kind: Deployment, name: web, namespace: shop, spec: {containers: {app: ` +
		`{image: "localhost/hello:1", env: {MODE: "${config/c:mode}"}}}}}`
)

func TestWhyNamesTheLastEditOfWhatAnObjectUses(t *testing.T) {
	s := newScenario(t, 3, settings+configured)
	lastEdit := func() string {
		a, _ := s.machines[1].explainer().Why(keyOf(t, "deployment/shop/web"))
		return a.LastEdit
	}
	s.runFor(time.Minute)
	if got := lastEdit(); got != "" {
		t.Errorf("nothing was edited, but: %s", got)
	}

	s.apply(s.machines[0], strings.Replace(settings, "old", "new", 1))
	s.runFor(time.Minute)
	says(t, lastEdit(), "changed spec.values.mode of config/shop/c 1m", `from "old" to "new"`, "peer history config/shop/c --diff")

	s.apply(s.machines[0], strings.Replace(settings, "old", `"postgres://ada:hunter2@db"`, 1))
	s.runFor(time.Minute)
	says(t, lastEdit(), "changed spec.values.mode", "!hunter2")
}

func TestWhyDescribesWhatAnObjectDoes(t *testing.T) {
	const more = `{kind: Deployment, name: db, spec: {replicas: 2, ` + mounting + "}}\n---\n" +
		`{kind: Job, name: nightly, spec: {schedule: "0 2 * * *", ` + plain + "}}\n---\n" +
		`{kind: Pod, name: idle, spec: {containers: {app: {image: "localhost/hello:1", command: [sleep, infinity]}}}}` + "\n---\n" +
		"{kind: Config, name: unused, spec: {values: {a: b}}}\n---\n" +
		`{kind: Site, name: split, spec: {hosts: [a.test], to: "web:http", routes: {api: {path: /api, to: "web:http"}}}}` + "\n---\n"
	s := newScenario(t, 3, web+webService+waiting+settings+more+configured)
	s.runFor(time.Minute)

	for object, want := range map[string][]string{
		"deployment/web": {"it runs localhost/hello:1 on m", "it has no volume"},
		"deployment/db":  {"!no volume", "!command"},
		"pod/idle":       {`its command is "sleep infinity"`},
		"service/front":  {"it leads to deployment/web", "clients must use the pods' own ports"},
		"site/split":     {"it serves a.test by HTTP, without TLS; / goes to web:http; /api goes to web:http"},
		"job/nightly":    {"it has not run yet", "in the time zone UTC, so the next run is on", "02:00 UTC"},
		"config/shop/c":  {"it is used by deployment/shop/web"},
		"config/unused":  {"nothing uses it"},
		"volume/data":    {"it is used by deployment/db", "it has no backup"},
	} {
		a, _ := s.machines[1].explainer().Why(keyOf(t, object))
		says(t, a.Description, want...)
	}
}

func TestWhyNamesAnEditThatUndidAnother(t *testing.T) {
	s := newScenario(t, 3, settings+configured)
	for _, value := range []string{"new", "old"} {
		s.runFor(time.Minute)
		a, _ := s.machines[1].explainer().Why(keyOf(t, "deployment/shop/web"))
		says(t, a.LastEdit, "!undid")
		s.apply(s.machines[0], strings.Replace(settings, "old", value, 1))
	}
	s.runFor(time.Minute)
	a, _ := s.machines[1].explainer().Why(keyOf(t, "deployment/shop/web"))
	says(t, a.LastEdit, "which undid an earlier change")

	again := peer.Edit{Kind: peer.EditPatch, Key: keyOf(t, "config/shop/c"), Fields: api.Fields{"spec.values.mode": api.Str("new")}}
	s.people.ask(s.machines[0], "edit", "user:bob", func(peer.Answer) {}, []peer.Edit{again})
	s.runFor(time.Minute)
	a, _ = s.machines[1].explainer().Why(keyOf(t, "deployment/shop/web"))
	says(t, a.LastEdit, "which undid the change of user:alice")
}

func TestWhyNamesTheDataOfADeploymentThatWasRenamed(t *testing.T) {
	const db = `{kind: Deployment, name: db, spec: {volumes: {data: {type: directory}}, ` +
		`containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}}}`
	s := newScenario(t, 3, db)
	s.runFor(time.Minute)
	s.apply(s.machines[0], strings.Replace(db, "name: db", "name: store", 1))
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/store"), "!DataLeftBehind")

	s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: keyOf(t, "deployment/db")})
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/store"), "the data of the deleted deployment/db is in volume/db-0-data")
}
