//go:build system

package oci

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/core/leases"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/lifecycle"
)

// collectGarbage makes containerd delete all that neither a name nor a lease keeps.
func (f *fixture) collectGarbage() {
	service := f.client.LeasesService()
	lease, err := service.Create(f.in(f.ctx), leases.WithRandomID())
	if err == nil {
		err = service.Delete(f.in(f.ctx), lease, leases.SynchronousDelete)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// failsHalfway makes a pull that gets the first layer and what alter makes of the second, and then fails.
func (p *puller) failsHalfway(m *remoteRegistry, ref string, alter func([]byte) []byte) {
	m.misbehave(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case !strings.HasSuffix(r.URL.Path, m.layers[1]):
			return false
		case r.Header.Get("Range") != "":
			w.WriteHeader(http.StatusBadGateway)
			return true
		}

		for p.ctx.Err() == nil { // until the first layer is here
			if list, _ := p.Images().List(p.ctx); len(list) == 1 && list[0].Missing == int64(m.sizes[m.layers[1]]) {
				break
			}
		}
		m.sendBlob(w, r, alter)
		return true
	})
	p.fails(ref, api.RegistryUnreachable)
	p.collectGarbage()
	m.misbehave(nil)
}

func firstHalf(b []byte) []byte { return b[:len(b)/2] }

func TestAFailedPullIsResumedAndLeavesNoConnection(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	ref := m.start(t) + "/app:1"
	p.failsHalfway(m, ref, firstHalf)
	p.pulls(ref, m.digest)

	_, sent := m.counts()
	for n, layer := range m.layers {
		if sent[layer] != m.sizes[layer] {
			t.Errorf("layer %d has %d bytes, but %d were sent", n, m.sizes[layer], sent[layer])
		}
	}
	if held, err := p.client.LeasesService().List(p.in(p.ctx)); len(held) > 0 || err != nil {
		t.Errorf("leases are left: %v, %v", held, err)
	}

	closed := make(chan struct{})
	go func() {
		m.open.Wait()
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(20 * time.Second): // before idle connections expire
		t.Error("connections stay open")
	}
}

func TestWrongBytesOfAFailedPullAreDropped(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	ref := m.start(t) + "/app:1"
	p.failsHalfway(m, ref, func(b []byte) []byte { return make([]byte, len(b)/2) })
	p.pulls(ref, m.digest)
}

func TestALayerBeginsAgainIfTheRegistryRefusesARange(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	ref := m.start(t) + "/app:1"
	p.failsHalfway(m, ref, firstHalf)

	m.misbehave(func(w http.ResponseWriter, r *http.Request) bool {
		partial := r.Header.Get("Range") != ""
		if partial {
			w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		}
		return partial
	})
	p.pulls(ref, m.digest)
}

func TestAFailingStoreOfLayersIsNamedWithoutItsSignedLink(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusNotImplemented} {
		p, m := newPuller(t), newRemoteRegistry(t)
		store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer store.Close()
		m.misbehave(func(w http.ResponseWriter, r *http.Request) bool {
			blob := strings.Contains(r.URL.Path, "/blobs/")
			if blob {
				http.Redirect(w, r, store.URL+"/layer?Signature=hidden&Expires=1", http.StatusTemporaryRedirect)
			}
			return blob
		})

		err := p.fails(m.start(t)+"/app:1", api.RegistryUnreachable, store.Listener.Addr().String())
		if strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q shows the signature", err)
		}
	}
}

func TestPruneRemovesTheLayersOfAFailedPull(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	ref := m.start(t) + "/app:1"
	p.failsHalfway(m, ref, firstHalf)

	nothing := func(context.Context) (imagestore.Needed, error) { return imagestore.Needed{}, nil }
	if _, err := p.Images().Collect(p.ctx, nothing, 0); err != nil {
		t.Fatal(err)
	}
	p.pulls(ref, m.digest)

	if _, sent := m.counts(); sent[m.layers[0]] != 2*m.sizes[m.layers[0]] {
		t.Error("the first layer was still here")
	}
}

func TestAPullReportsProgressAndOutlastsBrokenConnections(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	ref := m.start(t) + "/app:1"

	// Each piece follows only once the one before has been reported as progress, and then the connection is reset.
	progress := make(chan struct{}, 1)
	var pieces atomic.Int64
	m.misbehave(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, m.layers[1]) {
			return false
		}

		pieces.Add(1)
		m.sendBlob(w, r, func(b []byte) []byte { return b[:min(len(b), 16<<10)] })
		select {
		case <-progress:
		case <-r.Context().Done():
		}
		conn, _, _ := w.(http.Hijacker).Hijack()
		conn.(interface{ SetLinger(int) error }).SetLinger(0)
		conn.Close()
		return true
	})

	p.ctx = lifecycle.OnProgress(p.ctx, func() {
		select {
		case progress <- struct{}{}:
		default:
		}
	})
	p.pulls(ref, m.digest)

	if pieces.Load() < 7 {
		t.Errorf("the layer came in %d pieces", pieces.Load())
	}
}

func TestRetryAfterHoldsForAllPodsUntilTheLoginChanges(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	host := m.start(t)
	m.misbehave(func(w http.ResponseWriter, r *http.Request) bool {
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTooManyRequests)
		return true
	})

	for _, tag := range []string{"1", "1", "2"} {
		err := p.fails(host+"/app:"+tag, api.RateLimited, "too many requests", "peer secret set registries "+host)
		if backoff, ok := errors.AsType[*lifecycle.Backoff](err); !ok || backoff.After < 55*time.Minute || backoff.After > time.Hour {
			t.Errorf("the step is told %+v", backoff)
		}
	}
	if _, _, err := p.Images().Refresh(p.ctx, host+"/app:1"); stepCode(err) != api.RateLimited {
		t.Errorf("Renew returned %v", err)
	}
	if requests, _ := m.counts(); requests != 1 {
		t.Errorf("the registry got %d requests, want 1", requests)
	}

	m.misbehave(nil)
	p.logins.Store(host, "ann:pw")
	p.pulls(host+"/app:1", m.digest)
}

func TestAMisspeltNameIsToldFromAWrongLogin(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	host := m.start(t)
	m.misbehave(func(w http.ResponseWriter, r *http.Request) bool { // as Docker Hub does
		challenge := fmt.Sprintf(`Bearer realm="http://%s/token",service="test"`, host)
		_, password, loggedIn := r.BasicAuth()
		switch {
		case r.Method == http.MethodPost:
			w.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/token" && loggedIn && password != "right":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/token":
			fmt.Fprint(w, `{"token": "granted"}`)
		case r.Header.Get("Authorization") == "":
			w.Header().Set("WWW-Authenticate", challenge)
			w.WriteHeader(http.StatusUnauthorized)
		case !strings.HasPrefix(r.URL.Path, "/v2/app/"):
			w.Header().Set("WWW-Authenticate", challenge+`,error="insufficient_scope"`)
			w.WriteHeader(http.StatusUnauthorized)
		default:
			return false
		}
		return true
	})

	p.fails(host+"/typo:1", api.ImageNotFound, "check the name, or if the image is private")
	p.logins.Store(host, "ann:wrong")
	p.fails(host+"/app:1", api.Unauthorized, "rejects the credentials")
	p.logins.Store(host, "ann:right")
	p.fails(host+"/typo:1", api.ImageNotFound, "that user ann may pull; check the name")
	p.pulls(host+"/app:1", m.digest)
}

func TestLoadingAnImageEndsItsPullAndTellsTheMembers(t *testing.T) {
	m := newRemoteRegistry(t)
	ref := m.start(t) + "/app:1"
	hangs := make(chan struct{})
	begun := sync.OnceFunc(func() { close(hangs) })
	m.misbehave(func(_ http.ResponseWriter, r *http.Request) bool {
		begun()
		<-r.Context().Done()
		return true
	})

	told := make(chan string, 2)
	tell := func(c *Config) { c.Loaded = func(_ context.Context, name string) { told <- name } }
	other := newBareFixture(t, tell, func(c *Config) { c.Namespace += "-b" })
	f := newBareFixture(t, tell, func(c *Config) {
		c.Namespace += "-a"
		c.Members = members(member(t, other.Images().ForMembers()))
	})

	pulled := make(chan error)
	go func() {
		_, err := f.Images().Ensure(f.ctx, ref)
		pulled <- err
	}()
	<-hangs

	var archive bytes.Buffer
	if err := testimage.Build(f.ctx, &archive, testimage.Options{Ref: ref, Binary: shared.binary}); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Images().Import(f.ctx, &archive); err != nil {
		t.Fatal(err)
	}

	if err := <-pulled; !strings.Contains(fmt.Sprint(err), "is being loaded") {
		t.Errorf("the pull ended with %v", err)
	}
	if first, second := <-told, <-told; first != ref || second != ref {
		t.Errorf("the machines were told of %q and %q", first, second)
	}
}

func TestNoLayerOfAForeignImageIsFetched(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	ref := m.start(t) + "/foreign:1"
	m.misbehave(func(w http.ResponseWriter, r *http.Request) bool {
		m.content.ServeHTTP(w, r)
		return true
	})
	layers, _ := push(t, ref, "s390x").Layers()
	m.misbehave(nil)

	p.fails(ref, api.ImagePlatform)
	if _, sent := m.counts(); sent[digestOf(t, layers[0])] > 0 {
		t.Error("its layer was fetched")
	}
}
