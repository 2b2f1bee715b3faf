//go:build system

package oci

import (
	"bytes"
	"net/http/httptest"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

func TestAnImageWithTooManyLayersIsRefusedBeforeOneIsUnpacked(t *testing.T) {
	image, _ := random.Image(1, host.MaxLayers+1)
	config, _ := image.ConfigFile()
	config.OS, config.Architecture = "linux", thisArchitecture
	image, _ = mutate.ConfigFile(image, config)

	p, m := newPuller(t), newRemoteRegistry(t)
	direct := httptest.NewServer(m.content)
	defer direct.Close()
	pushImage(t, direct.Listener.Addr().String()+"/deep:1", image)

	p.fails(m.start(t)+"/deep:1", api.TooLarge, "351 layers, and the limit is 350")
	if _, sent := m.counts(); len(sent) > 0 {
		t.Errorf("the pull has fetched %d parts", len(sent))
	}

	var archive bytes.Buffer
	if err := tarball.Write(name.MustParseReference("localhost/deep:1"), image, &archive); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Images().Import(p.ctx, &archive); stepCode(err) != api.TooLarge {
		t.Errorf("loading it returns %v, want %s", err, api.TooLarge)
	}
}
