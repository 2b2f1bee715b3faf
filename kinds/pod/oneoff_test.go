package pod

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func oneOffSpec(t *testing.T, text string) api.Fields {
	t.Helper()
	specs, err := api.NewCatalog(nil, table).ParseYAML("test", []byte("{kind: Pod, name: web, spec: {"+text+"}}"))
	if err != nil {
		t.Fatal(err)
	}
	return specs[0].Fields
}

func TestAOneOffPodHasOnlyTheMeansOfItsApp(t *testing.T) {
	const (
		kept = `image: a, env: {A: "${secret/db:password}"}, user: "7", args: [serve], resources: {memory: 64Mi}`
		safe = `tmp: {path: /tmp, tmpfs: 1Mi}, zone: {path: /z, machine: /etc/localtime, readonly: true}, conf: {path: /conf, config: c}`
		data = `db: {path: /db, volume: db, subpath: a}, media: {path: /media, machine: /srv}, nfs: {path: /nfs, share: "nfs://a.example/b"},
  site: {path: /site, volume: site, config: site, fromImage: false}`
		own = `labels: {app: web}, oneOff: m1, restart: never, stop: {signal: SIGTERM}, `
	)
	app := oneOffSpec(t, `labels: {app: web}, hostname: web, dependsOn: [job/migrate], apart: web, stop: {signal: SIGQUIT},
  network: {publish: true}, onLoss: failover, volumes: {own: {type: directory}}, containers: {tunnel: {image: b, role: sidecar},
  app: {`+kept+`, ports: {http: 80}, hostPorts: {http: 80}, probes: {liveness: {tcp: 80}}, stdin: open,
  mounts: {own: {path: /own}, `+safe+`, `+data+`}}}`)

	for _, c := range []struct {
		volumes         bool
		want, unmounted string
	}{
		{false, `containers: {app: {` + kept + `, mounts: {site: {path: /site, config: site}, ` + safe + `}}}`,
			"/db /media /nfs /own /site"},
		{true, `onLoss: failover, require: {node.hostname: m2},
  containers: {app: {` + kept + `, mounts: {own: {path: /own, volume: web-own}, ` + safe + `, ` + data + `}}}`, ""},
	} {
		o := OneOff{Model: api.Key{Name: "web"}, Spec: app, Machine: "m2", Container: "app", Volumes: c.volumes, Holder: "m1"}
		got, unmounted, fault := o.Fields()
		if want := oneOffSpec(t, own+c.want); fault != nil || !maps.Equal(got, want) {
			t.Errorf("with volumes %t: %v; the spec differs in %v", c.volumes, fault, api.Diff(want, got))
		}
		if !slices.Equal(unmounted, strings.Fields(c.unmounted)) {
			t.Errorf("with volumes %t: it lacks the data in %v, want %s", c.volumes, unmounted, c.unmounted)
		}
	}
}

func TestNoOneOffPodEscapesTheVPNOfItsApp(t *testing.T) {
	app := oneOffSpec(t, `containers: {app: {image: a}, vpn: {image: b, role: sidecar, security: {add: [NET_ADMIN]}}}`)
	if _, _, fault := (OneOff{Spec: app, Container: "app"}).Fields(); fault == nil || !strings.Contains(fault.Message, "container vpn") {
		t.Errorf("got %v, want a refusal that names the container vpn", fault)
	}
}

func TestAOneOffPodHasNoHooksOfItsApp(t *testing.T) {
	app := oneOffSpec(t, `containers: {app: {image: a, postStart: {join: {command: [join], env: {A: b}}},
  preStop: {leave: {command: [leave]}}}}`)
	got, _, fault := OneOff{Spec: app, Container: "app", Holder: "m1"}.Fields()
	want := oneOffSpec(t, `oneOff: m1, restart: never, stop: {signal: SIGTERM}, containers: {app: {image: a}}`)
	if fault != nil || !maps.Equal(got, want) {
		t.Errorf("%v; the spec differs in %v", fault, api.Diff(want, got))
	}
}

// After a rejected rollout, the app's pods have earlier values than the config.
func TestAOneOffPodHasTheValuesOfItsModel(t *testing.T) {
	c := kindtest.NewCluster()
	c.All = append(c.All, &lifecycle.Object{Key: config.Key("shop", "c"), Fields: api.Fields{"spec.values.a": api.Str("rejected")}})
	app := oneOffSpec(t, `containers: {app: {image: a, env: {A: "${config/c:a}"}}}`)
	app[FieldPins] = api.List("config/c", "config/c:a@"+config.Version("working"))

	spec, _, fault := OneOff{Spec: app, Container: "app", Holder: "m1"}.Fields()
	got := derivePins(&lifecycle.Object{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "web-run-a"}, Fields: spec}, c)
	if fault != nil || string(got) != app[FieldPins] {
		t.Errorf("got the versions %s and %v, want %s", got, fault, app[FieldPins])
	}
}
