package imagestore

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

func TestBuildsAreKeptOnlyWhileTheyAreNeeded(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	var held []images.Image
	hold := func(name, kept string, from origin, age time.Duration) (byDigest string) {
		ref, _ := parseRef(name)
		target := ocispec.Descriptor{Digest: digest.FromString(name)}
		labels := map[string]string{labelLoaded: kept, labelOrigin: string(from), labelSince: now.Add(-age).Format(time.RFC3339)}
		byDigest = ref.atDigest(target.Digest.String())
		held = append(held, images.Image{Name: name, Target: target, Labels: labels}, images.Image{Name: byDigest, Target: target})
		return byDigest
	}

	hold("r.example/app:old", whileNeeded, originLoaded, 3*time.Minute)
	recent := hold("r.example/app:recent", whileNeeded, originLoaded, 2*time.Minute)
	hold("r.example/app:deploying", whileNeeded, originLoaded, time.Minute)
	hold("r.example/other:abandoned", whileNeeded, originLoaded, 2*time.Hour)
	hold("localhost/app:loaded", untilRemoved, originLoaded, 100*time.Hour)
	hold("localhost/app:fetched", "", originLoaded, time.Hour)
	pulled := hold("r.example/db:pulled", "", originPulled, time.Hour)

	wanted := wantedOf(Needed{Recent: []string{recent, "localhost/app:fetched", "r.example/db:pulled", pulled}}, held, now)
	tags := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(name string) bool { return strings.Contains(name, "@") })
	want := []string{"localhost/app:fetched", "localhost/app:loaded", "r.example/app:deploying", "r.example/app:recent"}
	if !slices.Equal(tags, want) || len(wanted) != 2*len(want) {
		t.Errorf("the machine keeps %v, want %v and their digests", wanted, want)
	}
}
