package compose

import (
	"context"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/features"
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
	const field = "spec.network.alias"
	key := api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}

	for _, level := range []int{0, features.Latest()} {
		p := &Project{Namespace: "p", Objects: map[api.Key]api.Fields{key: {field: "true", app + "image": `"a"`}}}
		if _, err := p.Track(t.Context(), oneMachine{"status.version": `"1"`, features.Field: api.Int(level)}, false); err != nil {
			t.Fatal(err)
		}

		said := strings.Contains(strings.Join(p.Omitted, "\n"), field+": the peer of m1 is too old")
		if old := level == 0; p.Objects[key].Has(field) == old || said != old || !p.Objects[key].Has(app+"image") {
			t.Errorf("level %d: got %v, and left out %q", level, p.Objects[key], p.Omitted)
		}
	}
}

func TestAnOlderPeerLosesNoStatedRestriction(t *testing.T) {
	for settings, refused := range map[string]string{
		`ipc: none`:               "services.a.ipc",
		`tmpfs: ["/t:ro"]`:        "services.a.tmpfs",
		`tmpfs: ["/t:noexec"]`:    "services.a.tmpfs",
		`tmpfs: ["/t:mode=1777"]`: "",
		`tmpfs: [/t, "/u:exec"]`:  "",
		`volumes: [{type: tmpfs, target: /t, tmpfs: {mode: 0700}}]`: "services.a.volumes",
		`secrets: [{source: s, mode: 0400}]`:                        "services.a.secrets.s",
		`secrets: [{source: s, mode: 0444}]`:                        "",
		`secrets: [s]`:                                              "",
	} {
		for _, level := range []int{0, features.Latest()} {
			p, err := read(t, "a: {image: a, "+settings+"}}\nsecrets: {s: {file: ./tls.key}", Options{})
			if err != nil {
				t.Fatal(err)
			}

			_, err = p.Track(t.Context(), oneMachine{"status.version": `"1"`, features.Field: api.Int(level)}, false)
			if want := level == 0 && refused != ""; (err != nil) != want || (want && !strings.Contains(err.Error(), refused)) {
				t.Errorf("%s at level %d: got %v", settings, level, err)
			}
		}
	}
}

// The peer then refuses the project, instead of running the service on any machine.
func TestAnOlderPeerLosesNoConstraint(t *testing.T) {
	p, err := read(t, `a: {image: a, deploy: {placement: {constraints: ["node.hostname == m1"]}}}`, Options{})
	if err == nil {
		_, err = p.Track(t.Context(), oneMachine{"status.version": `"1"`}, false)
	}
	if err != nil || !p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].Has(`spec.require."node.hostname"`) {
		t.Errorf("got %v, %v", p, err)
	}
}
