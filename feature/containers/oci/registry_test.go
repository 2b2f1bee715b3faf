//go:build system

package oci

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"starling.dev/starling/feature/containers/testimage"
)

// startRegistry serves a registry on a loopback address and returns its HOST:PORT.
func startRegistry(t *testing.T, wrap func(http.Handler) http.Handler) string {
	t.Helper()
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(wrap(handler))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://")
}

func open(h http.Handler) http.Handler { return h }

// push builds the probe's image for an architecture and pushes it as "HOST/REPO:TAG".
func push(t *testing.T, ref, architecture string) v1.Image {
	t.Helper()
	image := probeImage(t, architecture)
	pushImage(t, ref, image)
	return image
}

func pushImage(t *testing.T, ref string, image v1.Image) {
	t.Helper()
	to, err := name.ParseReference(ref)
	if err == nil {
		err = remote.Write(to, image)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// pushIndex uploads an index and its images.
func pushIndex(t *testing.T, ref string, index v1.ImageIndex) {
	t.Helper()
	to, err := name.ParseReference(ref)
	if err == nil {
		err = remote.WriteIndex(to, index)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func probeImage(t *testing.T, architecture string) v1.Image {
	t.Helper()
	image, err := testimage.Image(testimage.Options{Binary: needRoot(t).binary, Architecture: architecture, Cmd: []string{"wait"}})
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func digestOf(t *testing.T, m interface{ Digest() (v1.Hash, error) }) string {
	t.Helper()
	digest, err := m.Digest()
	if err != nil {
		t.Fatal(err)
	}
	return digest.String()
}
