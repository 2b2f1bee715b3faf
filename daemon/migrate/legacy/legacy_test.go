package legacy_test

import (
	"maps"
	"strings"
	"testing"

	"encoding/json"

	"go.yaml.in/yaml/v4"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/migrate/legacy"
	"starling.dev/starling/kinds"
)

const app = "containers: {app: {image: localhost/app}}"

func parse(t *testing.T, text string) api.Spec {
	t.Helper()
	specs, err := kinds.Catalog().ParseYAML("old.yaml", []byte("{name: a, "+text+"}"))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return specs[0]
}

func TestOldSpecsMeanWhatTheirSuccessorsMean(t *testing.T) {
	const rolledOut = "lifecycle: {percent: 100, paused: false}"
	for _, c := range []struct{ old, now, note string }{
		{
			"kind: Pod, spec: {partition: leased, objects: {require: [PinnedDeployment/db], bind: [pod/b]}, " + app + "}",
			"kind: Pod, spec: {onLoss: failover, dependsOn: [deployment/db], bindsTo: [pod/b], " + app + "}",
			"partition: leased is now onLoss: failover",
		}, {
			"kind: pinneddeployment, spec: {replicas: 3, percentNext: 10, next: {partition: pinned, objects: {}, " + app + "}}",
			"kind: Deployment, " + rolledOut + ", spec: {replicas: 3, rollback: 0s, onLoss: wait, " + app + "}",
			"PinnedDeployment is now Deployment",
		}, {
			"kind: PinnedDeployment, spec: {percentNext: 10, paused: true, previous: {grace: 1s, " + app + "}, next: {" + app + "}}",
			"kind: Deployment, lifecycle: {percent: 10, paused: true}, spec: {rollback: 0s, " + app + "}",
			"previous is left out",
		}, {
			"kind: Site, spec: {routes: {all: {services: {web: 1}}}}",
			"kind: Site, spec: {routes: {all: {path: /, to: 'web:80'}}}",
			"routes.all are now to: web:80",
		}, {
			"kind: Site, spec: {routes: {api: {path: /api, port: 81, retries: 1, services: {a: 1, b: 1000, c: 0, d: 500}}}}",
			"kind: Site, spec: {routes: {api: {path: /api, to: 'b:81', retries: 1, split: {a: 1, c: 0, d: 33}}}}",
			"split: {d: 33, a: 1, c: 0}",
		}, {
			"kind: Site, spec: {routes: {all: {services: {web: 1}}}, tls: {certificate: /c.pem, key: /k.pem}}",
			"kind: Site, spec: {routes: {all: {path: /, to: 'web:80'}}, tls: {secret: a-tls}}",
			"`cat /c.pem /k.pem | peer secret set a-tls pem`",
		}, {
			"kind: Step, spec: {kind: PinnedDeployment, loop: l, by: ['loop:pinned'], reads: [spec.next.partition, spec.replicas]}",
			"kind: Step, spec: {kind: Deployment, loop: l, by: ['loop:deployment'], reads: [spec.onLoss, spec.replicas]}",
			"spec.kind is now Deployment",
		}, {
			"kind: Kind, spec: {doc: A., steps: {s: {loop: l, children: PinnedDeployment, consults: [PinnedDeployment]}}}",
			"kind: Kind, spec: {doc: A., steps: {s: {loop: l, children: Deployment, consults: [Deployment]}}}",
			"spec.steps.s.children is now Deployment",
		},
	} {
		old, now := translate(t, c.old), parse(t, c.now)
		if old.Kind != now.Key.Kind || !maps.Equal(old.Fields, now.Fields) {
			t.Errorf("%s became a %s with %v, want %v", c.old, old.Kind, old.Fields, now.Fields)
		}
		if !strings.Contains(strings.Join(old.Notes, "\n"), c.note) {
			t.Errorf("%s has the notes %q, want %q", c.old, old.Notes, c.note)
		}
		if notes := translate(t, c.now).Notes; len(notes) > 0 {
			t.Errorf("%s needs no translation, but has the notes %q", c.now, notes)
		}
	}
}

// translate translates a spec that no catalog checks.
func translate(t *testing.T, text string) legacy.Translation {
	t.Helper()
	var tree map[string]any
	if err := yaml.Unmarshal([]byte("{"+text+"}"), &tree); err != nil {
		t.Fatal(err)
	}

	kind, _ := tree["kind"].(string)
	delete(tree, "kind")
	fields := api.Fields{}
	for key, value := range tree {
		flatten(fields, key, value)
	}
	return legacy.Translate(kind, "a", fields)
}

func flatten(into api.Fields, path string, value any) {
	below, _ := value.(map[string]any)
	if len(below) == 0 {
		text, _ := json.Marshal(value) // YAML of these cases has only values that JSON has
		into[path] = string(text)
	}
	for key, value := range below {
		flatten(into, api.Child(path, key), value)
	}
}
