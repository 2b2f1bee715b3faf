package deployment

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/lifecycle"
)

func TestARevisionKeepsTheImageOfItsFirstPod(t *testing.T) {
	changeFirst := func(change func(*podDetails)) func(*state) {
		return func(s *state) {
			first := s.Details[0]
			change(&first)
			s.Details[0] = first
		}
	}
	recorded := func(s *state) { s.Last.Digests = digests.Stored{"app": {3: {"web:3", "", "sha256:b"}}} }
	restores := func(s *state) {
		s.Restores, s.Last.Digests = 1, digests.Stored{"app": {1: {"web:3", "", "sha256:b"}, 2: {"web:2", "", "x"}}}
	}

	for _, tt := range []struct {
		name   string
		change func(*state)
		want   string
	}{
		{"the first pod decides", unchanged, "sha256:a, outdated [1]"},
		{"unless a member has resolved its tag", changeFirst(func(p *podDetails) { p.Untrusted = true }), "sha256:b, outdated [0]"},
		{"or the revision has an image", recorded, "sha256:b, outdated [0]"},
		{"or rolls back to one that has", restores, "sha256:b, outdated [0]"},
		{"the rollout has ended", func(s *state) { s.Last.Trial.Complete = now }, "sha256:a, outdated []"},
	} {
		s := rollingOut("v3, v3")
		for i, digest := range []string{"sha256:a", "sha256:b"} {
			s.Details[i] = podDetails{Spec: specOf("web:3"), Revision: 3, Digests: map[string]string{"app": digest}}
		}
		tt.change(&s)

		im := recordImages(s, templatesOf(s))
		digest := im.History.Lookup("app", 3, digests.Source{Image: "web:3"})
		if got := fmt.Sprint(digest, ", outdated ", slices.Sorted(maps.Keys(im.Outdated))); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestPodsOfOneRevisionWithDifferentImagesAreNamed(t *testing.T) {
	key := api.Key{Kind: "Deployment", Namespace: api.DefaultNamespace, Name: "web"}
	running := func(digest string) *lifecycle.Object {
		image := lifecycle.Result{Outputs: api.Fields{"status.images.app": api.Str(digest)}}
		return &lifecycle.Object{Fields: specOf("web:3"), Results: map[string]lifecycle.Result{"image": image}}
	}

	if found := mixedImages(key, backend.Pods{running("sha256:a"), running("sha256:a")}); len(found) > 0 {
		t.Errorf("with one image: %+v", found)
	}
	found := mixedImages(key, backend.Pods{running("sha256:a"), running("sha256:b")})
	if len(found) != 1 || found[0].Remedy.Command != "peer update deployment/web" {
		t.Errorf("with two images: %+v, want one finding that leads to an update", found)
	}
}
