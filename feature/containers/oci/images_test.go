//go:build system

package oci

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/lifecycle"
)

func TestPullsFromARegistryAndRuns(t *testing.T) {
	f := newBareFixture(t)
	ref := startRegistry(t, open) + "/shop/probe:2"
	want := digestOf(t, push(t, ref, ""))
	got, err := f.Images().Ensure(f.ctx, ref)
	if err != nil || got != want {
		t.Fatalf("Ensure returned %q, %v; want %q", got, err, want)
	}
	spec := app()
	spec.Image, spec.Digest = ref, got
	if s := f.ensure(spec)[0]; s.Digest != want || !alive(s.PID) {
		t.Errorf("the container is %+v", s)
	}
}

func TestPullsThisMachinesPartOfAnIndex(t *testing.T) {
	f := newBareFixture(t)
	ref := startRegistry(t, open) + "/probe:all"
	foreign, own := probeImage(t, "s390x"), probeImage(t, "")
	index := mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: foreign, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: "s390x"}}},
		mutate.IndexAddendum{Add: own, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: thisArchitecture}}})
	pushIndex(t, ref, index)
	got, err := f.Images().Ensure(f.ctx, ref)
	if want := digestOf(t, index); err != nil || got != want {
		t.Fatalf("Ensure returned %q, %v; want the index's %q", got, err, want)
	}
	again, err := f.Images().Ensure(f.ctx, ref)
	if err != nil || again != got {
		t.Errorf("Ensure, again, returned %q, %v", again, err)
	}
	// The digest stays the same when another machine fetches the image.
	other := newBareFixture(t, func(c *Config) { c.Namespace += "-other"; c.Members = members(member(t, f.Images().ForMembers())) })
	fetched, err := other.Images().Ensure(other.ctx, ref)
	if err != nil || fetched != got {
		t.Errorf("the other machine got %q, %v; want %q", fetched, err, got)
	}
}

// A pod runs the image that was resolved for it, even after the tag has moved.
func TestATagThatMovedDoesNotTakeTheOldImageAway(t *testing.T) {
	f := newLoadedFixture(t)
	digest, err := f.Images().Ensure(f.ctx, "localhost/probe:1")
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	moved := testimage.Options{Ref: "localhost/probe:1", Binary: shared.binary, Env: []string{"FROM=a later image"}}
	if err := testimage.Build(f.ctx, &archive, moved); err != nil {
		t.Fatal(err)
	}
	loaded, err := f.Images().Import(f.ctx, &archive)
	if err != nil || len(loaded) != 1 || loaded[0].Digest == digest {
		t.Fatalf("Import returned %+v, %v", loaded, err)
	}
	spec := app("wait")
	spec.Digest = digest
	f.ensure(spec)
	if env, _ := f.output("app", "/bin/probe", "env"); !strings.Contains(env, "FROM=image") {
		t.Errorf("the container runs another image: %q", env)
	}
}

func TestWhyAnImageIsNotToBeHad(t *testing.T) {
	f := newBareFixture(t)
	running := startRegistry(t, open)
	push(t, running+"/foreign:1", "s390x")
	refusing := startRegistry(t, func(http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
			w.WriteHeader(http.StatusUnauthorized)
		})
	})
	failing := startRegistry(t, func(http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	})
	down := httptest.NewServer(nil)
	gone := strings.TrimPrefix(down.URL, "http://")
	down.Close()
	for _, c := range []struct{ ref, code, sentence string }{
		{"localhost/x:1", api.ImageNotFound, "image localhost/x:1 was not found; load it with peer image load -f FILE"},
		{running + "/missing:1", api.ImageNotFound, "image " + running + "/missing:1 was not found; registry " + running},
		{running + "/foreign:1", api.ImagePlatform, "image " + running + "/foreign:1 is built for linux/s390x, but this machine is linux/" + thisArchitecture},
		{refusing + "/private:1", api.Unauthorized, "registry " + refusing + " refuses image"},
		{failing + "/any:1", api.RegistryUnreachable, "can't reach registry " + failing},
		{gone + "/any:1", api.RegistryUnreachable, "can't reach registry " + gone},
		{"localhost:1/any:1", api.RegistryUnreachable, "can't reach registry localhost:1 on the pod's machine; an image that was pushed"},
		{"No Image", api.Invalid, `"No Image" is not an image reference`},
	} {
		for range 2 { // a second attempt must give the same answer
			_, err := f.Images().Ensure(f.ctx, c.ref)
			var step *lifecycle.Error
			if !errors.As(err, &step) || step.Code != c.code || !strings.HasPrefix(step.Message, c.sentence) {
				t.Errorf("%s: %v (code %q)\nwant %s: %s", c.ref, err, stepCode(err), c.code, c.sentence)
			}
		}
	}
}

func TestCredentialsAreUsed(t *testing.T) {
	var pushed atomic.Bool
	guarded := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			user, secret, _ := r.BasicAuth()
			if pushed.Load() && (user != "alice" || secret != "open sesame") {
				w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
	host := startRegistry(t, guarded)
	f := newBareFixture(t, func(c *Config) {
		c.Login = func(context.Context, string) (string, error) { return "alice:open sesame", nil }
	})
	push(t, host+"/private:1", "")
	pushed.Store(true)
	if _, err := f.Images().Ensure(f.ctx, host+"/private:1"); err != nil {
		t.Errorf("Ensure: %v", err)
	}
}

func TestImportRefusesWhatIsNoImage(t *testing.T) {
	f := newBareFixture(t)
	_, err := f.Images().Import(f.ctx, strings.NewReader(strings.Repeat("no archive ", 200)))
	if stepCode(err) != api.Invalid {
		t.Errorf("Import of text returned %v", err)
	}
	broken := errors.New("the disk is gone")
	_, err = f.Images().Import(f.ctx, io.MultiReader(bytes.NewReader(shared.probe[:1024]), failingReader{broken}))
	if !errors.Is(err, broken) {
		t.Errorf("Import from a reader that fails returned %v", err)
	}
	var archive bytes.Buffer
	if err := testimage.Build(f.ctx, &archive, testimage.Options{Ref: "localhost/foreign:1", Binary: shared.binary, Architecture: "s390x"}); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Images().Import(f.ctx, &archive); stepCode(err) != api.ImagePlatform {
		t.Errorf("Import of another architecture's image returned %v", err)
	}
	if list, err := f.Images().List(f.ctx); err != nil || len(list) > 0 {
		t.Errorf("refused images are listed: %+v, %v", list, err)
	}
}

type failingReader struct{ err error }

func (r failingReader) Read([]byte) (int, error) { return 0, r.err }

func TestListAndRemoveImages(t *testing.T) {
	f := newLoadedFixture(t)
	list, err := f.Images().List(f.ctx)
	if err != nil || len(list) != 2 || list[0].Ref != "localhost/hello:1" || list[1].Ref != "localhost/probe:1" {
		t.Fatalf("List returned %+v, %v", list, err)
	}
	for _, image := range list {
		if image.Size < 100_000 || !strings.HasPrefix(image.Digest, "sha256:") {
			t.Errorf("List returned %+v", image)
		}
	}
	if _, err := f.Images().Discard(f.ctx, list[0].Ref, func(context.Context) (imagestore.Needed, error) { return imagestore.Needed{}, nil }); err != nil {
		t.Fatalf("Discard: %v", err)
	}
	if list, err = f.Images().List(f.ctx); err != nil || len(list) != 1 || list[0].Ref != "localhost/probe:1" {
		t.Errorf("after Discard, List returned %+v, %v", list, err)
	}
}

func TestAnImageKeepsTheLayersThatAnotherOneUnpacked(t *testing.T) {
	f := newLoadedFixture(t)
	var archive bytes.Buffer
	if err := testimage.Build(f.ctx, &archive, testimage.Options{Ref: "localhost/twin:1", Binary: shared.binary, Env: []string{"A=b"}}); err != nil {
		t.Fatal(err)
	}
	nothing := func(context.Context) (imagestore.Needed, error) { return imagestore.Needed{}, nil }
	_, loaded := f.Images().Import(f.ctx, &archive)
	_, discarded := f.Images().Discard(f.ctx, "localhost/probe:1", nothing)
	_, collected := f.Images().Collect(f.ctx, nothing, 0)
	twin, found := f.Images().Find(f.in(f.ctx), "localhost/twin:1", "")
	if err := errors.Join(loaded, discarded, collected, found); err != nil {
		t.Fatal(err)
	}
	if unpacked, err := twin.IsUnpacked(f.in(f.ctx), imagestore.Snapshotter); !unpacked {
		t.Errorf("the layers are gone: %v", err)
	}
}
