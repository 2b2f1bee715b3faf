//go:build system

package oci

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"starling.dev/starling/kinds/host"
)

// An image may have a pipe where others have the list of users. Whoever opens it waits forever.
func TestPipeForTheListOfUsers(t *testing.T) {
	f := newFixture(t)
	for _, file := range []string{"etc/passwd", "etc/group"} {
		f.load(t, "localhost/pipe:1", &tar.Header{Typeflag: tar.TypeFifo, Name: file, Mode: 0o644})
		spec := app("wait")
		spec.Image = "localhost/pipe:1"
		ended := make(chan error, 1)
		go func() {
			ctx, cancel := context.WithTimeout(f.ctx, 20*time.Second)
			defer cancel()
			_, err := f.Containers().Ensure(ctx, f.pod, []host.ContainerSpec{spec})
			ended <- err
		}()
		select {
		case err := <-ended:
			if err == nil {
				t.Errorf("%s: the container runs", file)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("%s: the step never ends", file)
		}
	}
}

// load imports the test image with one more file.
func (f *fixture) load(t *testing.T, ref string, more *tar.Header) {
	t.Helper()
	image, err := tarball.Image(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(shared.probe)), nil }, nil)
	if err != nil {
		t.Fatal(err)
	}
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	if err := w.WriteHeader(more); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	if image, err = mutate.AppendLayers(image, layer); err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag(ref)
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := tarball.Write(tag, image, &archive); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Images().Import(f.ctx, &archive); err != nil {
		t.Fatal(err)
	}
}
