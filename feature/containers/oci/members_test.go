//go:build system

package oci

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/testimage"
)

func member(t *testing.T, h http.Handler) imagestore.Member {
	s := httptest.NewTLSServer(h)
	t.Cleanup(s.Close)
	return imagestore.Member{Host: s.Listener.Addr().String(), Client: s.Client()}
}

func members(list ...imagestore.Member) func(context.Context) []imagestore.Member {
	return func(context.Context) []imagestore.Member { return list }
}

// node is a machine without images, and its registry.
type node struct {
	*fixture
	host   string
	others atomic.Pointer[[]imagestore.Member]
}

func newNode(t *testing.T, id string, others ...imagestore.Member) *node {
	n := &node{}
	n.knows(others...)
	n.fixture = newBareFixture(t, func(c *Config) {
		c.Namespace += "-" + id
		c.Members = func(context.Context) []imagestore.Member { return *n.others.Load() }
	})
	s := httptest.NewServer(n.Images().Registry())
	t.Cleanup(s.Close)
	n.host = s.Listener.Addr().String()
	return n
}

func (n *node) knows(others ...imagestore.Member) { n.others.Store(&others) }

func (n *node) tag() name.Tag {
	tag, _ := name.NewTag(n.host + "/app:1")
	return tag
}

const layerSize = 3 << 20

// push pushes a new localhost/app:1 with some random layers, and returns its digest.
func (n *node) push(t *testing.T, layers int) string {
	image := probeImage(t, "")
	for range layers {
		layer, _ := random.Layer(layerSize, types.DockerLayer)
		image, _ = mutate.AppendLayers(image, layer)
	}
	if err := remote.Write(n.tag(), image); err != nil {
		t.Fatal(err)
	}
	return digestOf(t, image)
}

func (n *node) resolves(t *testing.T, want string) {
	t.Helper()
	if got, err := n.Images().Ensure(n.ctx, "localhost/app:1"); err != nil || got != want {
		t.Fatalf("the tag means %q, %v; want %q", got, err, want)
	}
}

// through returns n as a member whose answers pass through send.
func (n *node) through(t *testing.T, send func(w http.ResponseWriter, r *http.Request, body []byte)) imagestore.Member {
	return member(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := httptest.NewRecorder()
		n.Images().ForMembers().ServeHTTP(answer, r)
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		send(w, r, answer.Body.Bytes())
	}))
}

func TestATagMeansTheImageThatItWasLastGiven(t *testing.T) {
	first, second := newNode(t, "a"), newNode(t, "b")
	old := first.push(t, 1)
	ahead := images.Image{Name: "localhost/app:1", Labels: map[string]string{"starling.dev/since": "2999-01-01T00:00:00Z"}}
	if _, err := first.client.ImageService().Update(first.in(first.ctx), ahead, "labels"); err != nil {
		t.Fatal(err)
	}
	first.resolves(t, old)
	second.knows(member(t, first.Images().ForMembers()))
	later := second.push(t, 1) // first can't take a copy yet
	first.knows(member(t, second.Images().ForMembers()))
	first.resolves(t, later)
	second.resolves(t, later)
}

// A pod that asks the registry again gets its image. The tag still means the loaded one, also after a pull that could not know of it.
func TestNoPullMovesALoadedTag(t *testing.T) {
	ref := startRegistry(t, open) + "/shop/probe:1"
	published := digestOf(t, push(t, ref, ""))
	holder, other, cutOff := newNode(t, "a"), newNode(t, "b"), newNode(t, "c")

	var archive bytes.Buffer
	own := testimage.Options{Ref: ref, Binary: shared.binary, Env: []string{"BUILD=own"}}
	if err := testimage.Build(holder.ctx, &archive, own); err != nil {
		t.Fatal(err)
	}
	loaded, err := holder.Images().Import(holder.ctx, &archive)
	if err != nil {
		t.Fatal(err)
	}

	nodes := map[string]*node{"the holder": holder, "another machine": other, "a machine that was cut off": cutOff}
	other.knows(member(t, holder.Images().ForMembers()))
	for name, n := range nodes {
		if got, _, err := n.Images().Refresh(n.ctx, ref); err != nil || got != published {
			t.Errorf("a restart on %s gets %q, %v; want the registry's %q", name, got, err, published)
		}
	}

	holder.knows(member(t, other.Images().ForMembers()), member(t, cutOff.Images().ForMembers()))
	cutOff.knows(member(t, holder.Images().ForMembers()))
	for name, n := range nodes {
		if got, err := n.Images().Ensure(n.ctx, ref); err != nil || got != loaded[0].Digest {
			t.Errorf("on %s, the tag means %q, %v; want the loaded %q", name, got, err, loaded[0].Digest)
		}
	}
}

func TestAPushedImageSurvivesItsMachine(t *testing.T) {
	first := newNode(t, "a")
	second := newNode(t, "b", member(t, first.Images().ForMembers()))
	first.knows(member(t, second.Images().ForMembers()))
	want := first.push(t, 1)
	second.knows()
	if _, err := second.Images().Collect(second.ctx, func(context.Context) (imagestore.Needed, error) { return imagestore.Needed{}, nil }, 0); err != nil {
		t.Fatal(err)
	}
	image, err := remote.Image(newNode(t, "c", member(t, second.Images().ForMembers())).tag())
	if err != nil || digestOf(t, image) != want || validate.Image(image) != nil {
		t.Fatalf("a third machine delivers %v, %v", image, err)
	}
}

func TestALeavingMachinePassesItsImagesOn(t *testing.T) {
	first := newNode(t, "a")
	second := newNode(t, "b", member(t, first.Images().ForMembers()))
	old, want := first.push(t, 1), first.push(t, 1)
	for status, other := range map[int]http.Handler{http.StatusInternalServerError: http.NotFoundHandler(), http.StatusOK: second.Images().ForMembers()} {
		first.knows(member(t, other))
		answer := httptest.NewRecorder()
		if first.Images().Registry().ServeHTTP(answer, httptest.NewRequest(http.MethodPost, "/v2/all/copies/", nil)); answer.Code != status {
			t.Fatalf("got %d %s, want %d", answer.Code, answer.Body, status)
		}
	}
	second.knows()
	second.resolves(t, want)
	if _, err := second.Images().Ensure(second.ctx, "localhost/app@"+old); err != nil {
		t.Error(err)
	}
}

func TestADrainTransfersTheRecentImages(t *testing.T) {
	first := newNode(t, "a")
	unneeded, earlier, want := first.push(t, 1), first.push(t, 1), first.push(t, 1)
	second := newNode(t, "b", member(t, first.Images().ForMembers()))
	taker := member(t, second.Images().ForMembers())
	first.knows(taker)

	needed := imagestore.Needed{Recent: []string{"localhost/app:1", "localhost/app:1@" + earlier}}
	if err := first.Images().Transfer(first.ctx, needed, []string{"silent"}); err == nil {
		t.Error("the images count as transferred, although the only machine that stays is silent")
	}
	if err := first.Images().Transfer(first.ctx, needed, []string{taker.Host}); err != nil {
		t.Fatal(err)
	}

	second.knows()
	if _, err := second.Images().Collect(second.ctx, func(context.Context) (imagestore.Needed, error) { return needed, nil }, 0); err != nil {
		t.Fatal(err)
	}
	second.resolves(t, want)
	if _, err := second.Images().Ensure(second.ctx, "localhost/app@"+earlier); err != nil {
		t.Error(err)
	}
	if _, err := second.Images().Ensure(second.ctx, "localhost/app@"+unneeded); err == nil {
		t.Error("an image that nothing needs was transferred")
	}
}

func TestANeededImageGetsASecondCopy(t *testing.T) {
	first := newNode(t, "a")
	want := first.push(t, 0)
	second := newNode(t, "b", member(t, first.Images().ForMembers()))
	first.knows(member(t, second.Images().ForMembers()))
	for copies, ref := range []string{"localhost/other:1", "localhost/app:1"} {
		err := first.Images().Replicate(first.ctx, imagestore.Needed{Refs: map[string][]string{ref: {"job/report"}}})
		if list, _ := second.Images().List(second.ctx); err != nil || len(list) != copies {
			t.Fatalf("for %s, the other machine has %+v, %v", ref, list, err)
		}
	}
	second.knows()
	second.resolves(t, want)
}

func TestLayersComeFromSeveralMachinesAtOnce(t *testing.T) {
	holder, f := newNode(t, "a"), newNode(t, "b")
	want := holder.push(t, 4)
	var both sync.WaitGroup
	both.Add(2)
	measured := make(chan struct{})
	sender := func() imagestore.Member {
		begun := sync.OnceFunc(both.Done)
		return holder.through(t, func(w http.ResponseWriter, _ *http.Request, body []byte) {
			if len(body) > layerSize {
				begun()
				<-measured
			}
			w.Write(body)
		})
	}
	go func() {
		defer close(measured)
		both.Wait()
		if list, err := f.Images().List(f.ctx); len(list) != 1 || !list[0].Arriving || list[0].Missing < 4*layerSize || list[0].Size < list[0].Missing {
			t.Errorf("the progress is %+v, %v", list, err)
		}
	}()
	f.knows(sender(), sender())
	f.resolves(t, want)
	<-measured
}

func TestImagesFromMembersAreVerified(t *testing.T) {
	holder := newNode(t, "a")
	want := holder.push(t, 3)
	for what, spoil := range map[string]func([]byte) []byte{
		"wrong": func(b []byte) []byte { b[9]++; return b }, // this byte of a gzip file has no checksum
		"short": func(b []byte) []byte { return b[:len(b)/2] },
		"both":  func(b []byte) []byte { b[9]++; return b[:len(b)/2] },
	} {
		liar := holder.through(t, func(w http.ResponseWriter, _ *http.Request, body []byte) {
			if len(body) > layerSize {
				body = spoil(body)
			}
			w.Write(body)
		})
		f := newNode(t, what, liar)
		if _, err := f.Images().Ensure(f.ctx, "localhost/app:1"); stepCode(err) != api.StepFailed || !strings.Contains(err.Error(), liar.Host) {
			t.Errorf("%s: Ensure returned %v", what, err)
		}
		f.knows(liar, member(t, holder.Images().ForMembers()))
		f.resolves(t, want)
	}
	f := newNode(t, "b", member(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = strings.Replace(r.URL.Path, "sha256:"+strings.Repeat("a", 64), want, 1)
		holder.Images().ForMembers().ServeHTTP(w, r)
	})))
	if got, err := f.Images().Ensure(f.ctx, "localhost/app@sha256:"+strings.Repeat("a", 64)); stepCode(err) != api.ImageNotFound {
		t.Errorf("for another digest, Ensure returned %q, %v", got, err)
	}
}

func TestARefusedPushLeavesTheTagAlone(t *testing.T) {
	f := newNode(t, "a")
	want := f.push(t, 0)
	if err := remote.Write(f.tag(), probeImage(t, "s390x")); err == nil || !strings.Contains(err.Error(), "is built for linux/s390x") {
		t.Errorf("another platform: %v", err)
	}
	incomplete, _ := probeImage(t, "riscv64").RawManifest()
	for _, c := range []struct {
		to                 http.Handler
		method, path, body string
		status             int
	}{
		{f.Images().Registry(), "PUT", "manifests/1", string(incomplete), 400},
		{f.Images().Registry(), "PUT", "manifests/1", "{}", 400},
		{f.Images().Registry(), "POST", "blobs/uploads/?digest=sha256:" + strings.Repeat("a", 64), "other content", 400},
		{f.Images().Registry(), "PATCH", "blobs/uploads/unknown", "", 404},
		{f.Images().Registry(), "GET", "manifests/2", "", 404},
		{f.Images().ForMembers(), "POST", "blobs/uploads/", "", 405},
	} {
		answer := httptest.NewRecorder()
		if c.to.ServeHTTP(answer, httptest.NewRequest(c.method, "/v2/app/"+c.path, strings.NewReader(c.body))); answer.Code != c.status {
			t.Errorf("%s %s: %d %s; want %d", c.method, c.path, answer.Code, answer.Body, c.status)
		}
	}
	f.resolves(t, want)
}

func TestAMissingDigestNamesThatOfItsTag(t *testing.T) {
	holder := newNode(t, "a")
	want := "localhost/app:1 exists with another digest, " + holder.push(t, 0)[:19]
	for _, n := range []*node{holder, newNode(t, "b", member(t, holder.Images().ForMembers()))} {
		_, err := n.Images().Ensure(n.ctx, "localhost/app:1@sha256:"+strings.Repeat("a", 64))
		if stepCode(err) != api.ImageNotFound || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
