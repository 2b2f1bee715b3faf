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

func TestAnOlderPeerGetsNoProjectWithoutItsRestrictions(t *testing.T) {
	const guest = `, b: {image: a, network_mode: "service:a"}`
	for services, want := range map[string]string{
		`a: {image: a, x-update: {schedule: "@daily"}}` + guest:           "spec.update.except; peer upgrade",
		`a: {image: a, pull_policy: daily}` + guest:                       "spec.update.except; no peer upgrade",
		`a: {image: a, x-site: {hosts: [a.test], headerAliases: refuse}}`: "spec.headerAliases; peer upgrade",
		`a: {image: a, x-site: {hosts: [a.test], headerAliases: remove}}`: "spec.headerAliases; peer upgrade",
	} {
		p, err := read(t, services, Options{})
		expect(t, services, outcome(t, oneMachine{"status.version": `"1"`, level.Field: api.Int(level.Floor)}, p, err), want)
	}
}
