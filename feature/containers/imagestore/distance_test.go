package imagestore

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/plugins/content/local"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

func TestNearHoldersShareTheWorkBeforeFarOnes(t *testing.T) {
	far, a, b := Member{Host: "far", Far: true}, Member{Host: "a", Near: true}, Member{Host: "b"}
	w := &swarm{given: map[Member]int64{}}
	for range 4 {
		w.choose([]Member{far, a, b}, 10)
	}
	if w.given[a] != 20 || w.given[b] != 20 {
		t.Errorf("the members were given %v", w.given)
	}
	if got := w.choose([]Member{far}, 10); got != far {
		t.Errorf("without a near holder, it chooses %v", got)
	}
}

func TestNearMembersAreAskedFirstEvenWithAnOlderImage(t *testing.T) {
	near := Member{Host: "near"}
	w := &swarm{members: []Member{near}, named: map[Member]version{}}
	for i := range 20 {
		m := Member{Host: fmt.Sprint("far", i), Far: true}
		w.members, w.named[m] = append(w.members, m), version{since: time.Unix(1e9, 0)}
	}
	if first := w.waves()[0]; !slices.Contains(first, near) || len(first) != firstAsked+1 {
		t.Errorf("it asks %v first", first)
	}
}

func TestAnUnmeasuredHolderSharesTheWorkWithFarOnes(t *testing.T) {
	far, unmeasured := Member{Host: "far", Far: true}, Member{Host: "unmeasured"}
	w := &swarm{given: map[Member]int64{}}
	for range 4 {
		w.choose([]Member{unmeasured, far}, 10)
	}
	if w.given[far] != 20 {
		t.Errorf("the members were given %v", w.given)
	}
}

func TestANearHolderThatHasFailedComesLast(t *testing.T) {
	store, err := local.NewStore(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	empty := &http.Client{Transport: http.NewFileTransport(http.Dir(t.TempDir()))}
	near, far := Member{Host: "near", Client: empty, Near: true, Untrusted: true}, Member{Host: "far", Far: true}
	w := &swarm{given: map[Member]int64{far: 100}, failed: map[Member]bool{}}
	part := ocispec.Descriptor{MediaType: ocispec.MediaTypeImageLayer, Digest: digest.FromString("layer"), Size: 5}
	if done, _ := w.fetchFrom(t.Context(), store, []Member{near}, part); done {
		t.Fatal("a member without the part has delivered it")
	}

	if got := w.choose([]Member{near, far}, 10); got != far {
		t.Errorf("it chooses %s again", got.Host)
	}
	if got := w.choose([]Member{near}, 10); got != near {
		t.Errorf("without another holder, it chooses %s", got.Host)
	}
}
