package imagestore

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

func TestOnlyATagNeedsTheAnswersOfAllMembers(t *testing.T) {
	const members = 4 * firstAsked
	manifest := fmt.Sprintf(`{"schemaVersion":2,"mediaType":%q,"config":{},"layers":[]}`, ocispec.MediaTypeImageManifest)
	pinned := "localhost/app@" + digest.FromString(manifest).String()

	for name, c := range map[string]struct {
		given       string
		holders     int
		least, most int32
	}{
		"a tag":                  {"localhost/app:1", members, members, members},
		"a digest that all have": {pinned, members, 1, firstAsked},
		"a digest that one has":  {pinned, 1, 1, members + firstAsked},
	} {
		t.Run(name, func(t *testing.T) {
			ref, err := parseRef(c.given)
			if err != nil {
				t.Fatal(err)
			}

			var asked atomic.Int32
			w := &swarm{ref: ref, late: map[Member]bool{}, named: map[Member]version{}}
			for i := range members {
				server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					asked.Add(1)
					if i >= c.holders {
						http.NotFound(w, r)
						return
					}
					fmt.Fprint(w, manifest)
				}))
				t.Cleanup(server.Close)
				w.members = append(w.members, Member{Host: server.Listener.Addr().String(), Client: server.Client()})
			}

			if v, _ := w.newest(t.Context(), true); v.target.Digest != digest.FromString(manifest) {
				t.Errorf("found %+v", v)
			}
			if n := asked.Load(); n < c.least || n > c.most {
				t.Errorf("the members got %d questions, want %d to %d", n, c.least, c.most)
			}
		})
	}
}
