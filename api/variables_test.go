package api_test

import (
	"maps"
	"testing"

	"starling.dev/starling/kinds"
)

func TestVariablesStayAsTyped(t *testing.T) {
	const spec = `{kind: Deployment, name: web, x-more: &more {E: 1_000}, spec: {containers: {app: {image: a, resources: {cpu: 0.5},
  env: {A: 8080, B: 1.10, C: 0755, D: True, <<: *more}}}}}`
	specs, err := kinds.Catalog().ParseYAML("web.yaml", []byte(spec))
	if err != nil {
		t.Fatal(err)
	}

	f, want := specs[0].Fields, map[string]string{"A": "8080", "B": "1.10", "C": "0755", "D": "True", "E": "1_000"}
	if !maps.Equal(f.Map("spec.containers.app.env"), want) || f["spec.containers.app.resources.cpu"] != `"500m"` {
		t.Error(f)
	}
}
