//go:build system

package e2e

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"starling.dev/starling/feature/containers/testimage"
)

// Ports of registries. Each machine reaches them at the same loopback address in its own network namespace.
// Nothing listens on portDown.
const (
	portOpen    = 5000
	portPrivate = 5001
	portGuarded = 5002
	portDown    = 5009
)

func registryImage(port int, image string) string {
	return fmt.Sprintf("127.0.0.1:%d/%s", port, image)
}

// withRegistries serves one registry with and without a password.
func withRegistries(t *testing.T, c *cluster) {
	t.Helper()
	content := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	private := func(w http.ResponseWriter, r *http.Request) {
		if user, secret, _ := r.BasicAuth(); user != "alice" || secret != "open sesame" {
			w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		content.ServeHTTP(w, r)
	}
	here := httptest.NewServer(content)
	t.Cleanup(here.Close)
	push(t, c, strings.TrimPrefix(here.URL, "http://")+"/hello:1", runtime.GOARCH)
	push(t, c, strings.TrimPrefix(here.URL, "http://")+"/foreign:1", "s390x")
	for n := 1; n <= machines; n++ {
		c.serveAt(t, n, portOpen, content)
		c.serveAt(t, n, portPrivate, http.HandlerFunc(private))
		c.serveAt(t, n, portGuarded, http.HandlerFunc(private))
	}
	c.authorize(t, "bob", "guess")
}

// serveAt starts an HTTP server on a loopback port of machine n.
func (c *cluster) serveAt(t *testing.T, n, port int, h http.Handler) {
	t.Helper()
	var l net.Listener
	err := c.lab.Within(n, func() (err error) {
		l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
}

// push builds the image for an architecture and pushes it.
func push(t *testing.T, c *cluster, ref, architecture string) {
	t.Helper()
	image, err := testimage.Image(testimage.Options{Binary: filepath.Join(c.dir, "hello"), Architecture: architecture})
	if err != nil {
		t.Fatal(err)
	}
	to, err := name.ParseReference(ref)
	if err == nil {
		err = remote.Write(to, image)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// authorize gives every machine credentials for the guarded registry. It gives none for the private one.
func (c *cluster) authorize(t *testing.T, user, secret string) {
	t.Helper()
	says(t, c.ask(t, 1, user+":"+secret, "secret", "set", "registries", fmt.Sprint("127.0.0.1:", portGuarded)).String(), "exit code 0")
	c.remove(t, "secret/registries")
}

func registryCauses() []cause {
	return []cause{
		{
			name: "image that its registry does not have",
			pod:  podSpec{image: registryImage(portOpen, "nosuch:1")},
			says: `: image on m\d: image 127\.0\.0\.1:5000/nosuch:1 was not found; registry \S+ has no image .* tag; it will be retried`,
			todo: "Check the reference", step: "image is retrying on m",
		}, {
			name: "image for another architecture",
			pod:  podSpec{image: registryImage(portOpen, "foreign:1")},
			says: `: image on m\d: image 127\.0\.0\.1:5000/foreign:1 is built for linux/s390x, but this machine is linux/` + runtime.GOARCH,
			todo: "Build it for that architecture", step: "image is retrying on m",
		}, {
			name: "registry down",
			pod:  podSpec{image: registryImage(portDown, "hello:1")},
			says: `: image on m\d: can't reach registry 127\.0\.0\.1:5009 for image .*connection refused; it will be retried`,
			todo: "Check the registry", step: "image is retrying on m",
		}, {
			name: "no credentials",
			pod:  podSpec{image: registryImage(portPrivate, "hello:1")},
			says: `: image on m\d: registry 127\.0\.0\.1:5001 refuses image .*: it needs credentials; pass USER:PASSWORD to .peer secret set registries 127\.0\.0\.1:5001.; it will be retried`,
			todo: "Set or correct the credentials", step: "image is retrying on m",
		}, {
			name: "wrong credentials",
			pod:  podSpec{image: registryImage(portGuarded, "hello:1")},
			says: `: image on m\d: registry 127\.0\.0\.1:5002 refuses image .*: it rejects the credentials in secret/registries`,
			todo: "Set or correct the credentials", step: "image is retrying on m",
			mend: func(t *testing.T, c *cluster, _ string) { c.authorize(t, "alice", "open sesame") },
		},
	}
}
