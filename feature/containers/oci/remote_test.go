//go:build system

package oci

import (
	"context"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// remoteRegistry is a registry with one image, app:1, that can misbehave. It counts what it sends.
type remoteRegistry struct {
	content http.Handler
	digest  string
	layers  []string // digests
	sizes   map[string]int

	mu sync.Mutex
	// answer replaces the registry's answer if it returns true. Optional.
	answer   func(http.ResponseWriter, *http.Request) bool
	requests int
	sent     map[string]int // bytes, by digest
	open     sync.WaitGroup // connections
}

func newRemoteRegistry(t *testing.T) *remoteRegistry {
	m := &remoteRegistry{content: registry.New(registry.Logger(log.New(io.Discard, "", 0))), sizes: map[string]int{}, sent: map[string]int{}}

	image := empty.Image
	for range 2 {
		layer, _ := random.Layer(100<<10, types.DockerLayer)
		size, _ := layer.Size()
		image, _ = mutate.AppendLayers(image, layer)
		m.layers = append(m.layers, digestOf(t, layer))
		m.sizes[digestOf(t, layer)] = int(size)
	}
	config, _ := image.ConfigFile()
	config.OS, config.Architecture = "linux", thisArchitecture
	image, _ = mutate.ConfigFile(image, config)
	m.digest = digestOf(t, image)

	direct := httptest.NewServer(m.content)
	defer direct.Close()
	pushImage(t, direct.Listener.Addr().String()+"/app:1", image)

	return m
}

// serve returns a server for the registry that has yet to be started.
func (m *remoteRegistry) serve(t *testing.T) *httptest.Server {
	s := httptest.NewUnstartedServer(m)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			m.open.Add(1)
		case http.StateClosed, http.StateHijacked:
			m.open.Done()
		}
	}
	t.Cleanup(s.Close)

	return s
}

// start serves the registry without TLS, and returns its HOST:PORT.
func (m *remoteRegistry) start(t *testing.T) string {
	s := m.serve(t)
	s.Start()

	return s.Listener.Addr().String()
}

func (m *remoteRegistry) misbehave(answer func(http.ResponseWriter, *http.Request) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.answer = answer
}

func (m *remoteRegistry) counts() (requests int, sent map[string]int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	return m.requests, maps.Clone(m.sent)
}

func (m *remoteRegistry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	answer := m.answer
	m.requests++
	m.mu.Unlock()

	switch {
	case answer != nil && answer(w, r):
	case strings.Contains(r.URL.Path, "/blobs/"):
		m.sendBlob(w, r, func(rest []byte) []byte { return rest })
	default:
		m.content.ServeHTTP(w, r)
	}
}

// sendBlob announces the requested rest of a blob, and sends what alter makes of it.
func (m *remoteRegistry) sendBlob(w http.ResponseWriter, r *http.Request, alter func(rest []byte) []byte) {
	whole := httptest.NewRecorder()
	m.content.ServeHTTP(whole, httptest.NewRequest(http.MethodGet, r.URL.Path, nil))

	offset, size := 0, whole.Body.Len()
	_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &offset)
	w.Header().Set("Content-Length", fmt.Sprint(size-offset))
	if offset > 0 {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", offset, size-1, size))
		w.WriteHeader(http.StatusPartialContent)
	}

	body := alter(whole.Body.Bytes()[offset:])
	m.mu.Lock()
	m.sent[path.Base(r.URL.Path)] += len(body)
	m.mu.Unlock()
	w.Write(body)
	w.(http.Flusher).Flush()
}

// entries stands for the values of a secret or a config, which a test may change.
type entries struct{ sync.Map }

func (e *entries) login(_ context.Context, host string) (string, error) {
	value, _ := e.Load(host)
	login, _ := value.(string)

	return login, nil
}

func (e *entries) all(context.Context) (map[string]string, error) {
	all := map[string]string{}
	for name, value := range e.Range {
		all[name.(string)] = value.(string)
	}

	return all, nil
}

// puller is a machine without images, with the cluster's logins and settings for registries.
type puller struct {
	*fixture
	logins, settings entries
}

func newPuller(t *testing.T) *puller {
	for _, name := range []string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"} {
		t.Setenv(name, "")
		t.Setenv(strings.ToLower(name), "")
	}

	p := &puller{}
	p.fixture = newBareFixture(t, func(c *Config) { c.Login, c.Settings = p.logins.login, p.settings.all })

	return p
}

func (p *puller) pulls(ref, digest string) {
	p.t.Helper()
	if got, err := p.Images().Ensure(p.ctx, ref); err != nil || got != digest {
		p.t.Fatalf("Ensure returned %q, %v; want %q", got, err, digest)
	}
}

func (p *puller) fails(ref, code string, words ...string) error {
	p.t.Helper()
	_, err := p.Images().Ensure(p.ctx, ref)
	if err == nil || stepCode(err) != code {
		p.t.Fatalf("Ensure returned %v (code %q), want %s", err, stepCode(err), code)
	}

	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			p.t.Errorf("%q lacks %q", err, word)
		}
	}

	return err
}
