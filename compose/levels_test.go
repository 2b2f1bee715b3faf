package compose

import (
	"context"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/level"
)

// oneMachine is an empty cluster of a machine with this status.
type oneMachine api.Fields

func (m oneMachine) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	if r.GetKind() != "Machine" {
		return nil, nil
	}
	return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: &apiv1.Key{Name: "m1"}, Status: m}}}, nil
}

func TestAnOlderPeerGetsNoNewField(t *testing.T) {
	const field = "spec.network.metadata"
	key := api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}

	for _, reported := range []int{level.Floor, level.Latest()} {
		p := &Project{Namespace: "p", Objects: map[api.Key]api.Fields{key: {field: "true", app + "image": `"a"`}}}
		if _, err := p.Track(t.Context(), oneMachine{"status.version": `"1"`, level.Field: api.Int(reported)}, false); err != nil {
			t.Fatal(err)
		}

		said := strings.Contains(strings.Join(p.Omitted, "\n"), field+": the peer of m1 is too old")
		if old := reported == level.Floor; p.Objects[key].Has(field) == old || said != old || !p.Objects[key].Has(app+"image") {
			t.Errorf("level %d: got %v, and left out %q", reported, p.Objects[key], p.Omitted)
		}
	}
}
