package pod

import (
	"context"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// origins is a host whose digests say where they come from.
type origins struct{ *kindtest.Host }

func (o origins) Images() host.Images                          { return o }
func (origins) Ensure(context.Context, string) (string, error) { return "machine", nil }
func (origins) Refresh(context.Context, string) (digest, stale string, err error) {
	return "registry", "", nil
}

func TestEachRefreshAsksTheRegistryOnce(t *testing.T) {
	var out lifecycle.Outputs
	h := origins{kindtest.NewHost()}
	for _, step := range [][2]string{{"a", "registry"}, {"a", "machine"}, {"b", "registry"}} {
		f := api.Fields{"spec.containers.app.image": `"web:1"`, "spec.containers.app.refresh": api.Str(step[0])}
		if out, _ = pull(t.Context(), h, lifecycle.Inputs{Fields: f, Previous: out}); out.String("status.images.app") != step[1] {
			t.Errorf("at %v: got %v", step, out)
		}
	}
}
