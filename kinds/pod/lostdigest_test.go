package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

func TestTheRemedyForALostDigestResolvesTheTagAgain(t *testing.T) {
	for _, c := range []struct {
		image   string
		derived api.Fields
		want    string
	}{
		{"localhost/a:1", nil, "peer restart pod/a"},
		{"localhost/a:1", codec.Encode(forImage{RestoredDigests: map[string]string{"app": "sha256:1"}}), "peer edit pod/a"},
		{"localhost/a:1@sha256:1", nil, ""},
	} {
		o := &lifecycle.Object{
			Key:    api.Key{Kind: "Pod", Namespace: api.DefaultNamespace, Name: "a"},
			Fields: api.Fields{"spec.containers.app.image": api.Str(c.image)}, Derived: c.derived,
		}
		if got, _ := forLostDigest(nil, o, "image localhost/a:1@sha256:1 was not found"); got.Command != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
