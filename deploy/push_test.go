package deploy

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"starling.dev/starling/client"
)

// pushed sends an image to an empty registry. It returns the image's name, and the requests that would change the registry.
func pushed(t *testing.T, s Session) (name string, changes []string) {
	var mu sync.Mutex // guards changes
	registry := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body) // the client reports a fault
		mu.Lock()
		defer mu.Unlock()
		changes = append(changes, r.URL.Path)
	}))
	registry.Config.Protocols = new(http.Protocols)
	registry.Config.Protocols.SetUnencryptedHTTP2(true)
	registry.Start()
	defer registry.Close()

	s.Say = t.Logf
	s.Peer = client.NewRemote(func(context.Context) (net.Conn, error) { return net.Dial("tcp", registry.Listener.Addr().String()) })
	name, _, err := s.send(t.Context(), "shop:1", func(string) (*image, error) {
		archive := filepath.Join(t.TempDir(), "image.tar")
		check(t, os.WriteFile(archive, tarOf(t, map[string]string{
			"manifest.json": `[{"Config": "config", "Layers": ["layer"]}]`, "layer": "built",
			"config": `{"rootfs": {"diff_ids": ["` + hash([]byte("built")).String() + `"]}}`,
		}), 0o600))
		return openArchive(archive)
	})
	check(t, err)

	mu.Lock()
	defer mu.Unlock()
	return name, changes
}

func TestOnlyADeployMovesTheTagOfABuild(t *testing.T) {
	want, changes := pushed(t, Session{})
	if !strings.Contains(strings.Join(changes, " "), "/manifests/1") {
		t.Errorf("a deploy changes %v, want its tag among them", changes)
	}
	if got, changes := pushed(t, Session{MovesNoTag: true}); got != want || strings.Contains(strings.Join(changes, " "), "/manifests/1") {
		t.Errorf("a run gets %s and changes %v, want %s and no tag", got, changes, want)
	}
	if got, changes := pushed(t, Session{DryRun: true}); got != want || len(changes) > 0 {
		t.Errorf("a dry run gets %s and changes %v, want %s and no change", got, changes, want)
	}
}
