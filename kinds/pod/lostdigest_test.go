package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestTheRemedyForALostDigestIsAnUpdate(t *testing.T) {
	for image, want := range map[string]string{"localhost/a:1": "peer update pod/a", "localhost/a:1@sha256:1": ""} {
		o := &lifecycle.Object{
			Key:    api.Key{Kind: "Pod", Namespace: api.DefaultNamespace, Name: "a"},
			Fields: api.Fields{"spec.containers.app.image": api.Str(image)},
		}
		if got, _ := forLostDigest(o, "image localhost/a:1@sha256:1 was not found"); got.Command != want {
			t.Errorf("%s: got %+v, want %q", image, got, want)
		}
	}
}
