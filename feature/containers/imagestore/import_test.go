package imagestore

import (
	"bytes"
	"context"
	"testing"

	"github.com/containerd/containerd/v2/core/content"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Some programs write an image's name into the archive as it was typed. Pods look for the full name.
func TestImagesGetTheirFullNames(t *testing.T) {
	for _, annotation := range []string{"io.containerd.image.name", ocispec.AnnotationRefName} {
		index := blob(`{"manifests": [{"annotations": {"` + annotation + `": "redis:7"}}]}`)
		list, err := namedIn(context.Background(), index, ocispec.Descriptor{Size: int64(len(index))})
		if err != nil || len(list) != 1 || list[0].Name != "docker.io/library/redis:7" {
			t.Errorf("%s: namedIn returned %+v, %v; want docker.io/library/redis:7", annotation, list, err)
		}
	}
}

// blob is a content store with one blob.
type blob []byte

func (b blob) ReaderAt(context.Context, ocispec.Descriptor) (content.ReaderAt, error) {
	return blobReader{bytes.NewReader(b)}, nil
}

type blobReader struct{ *bytes.Reader }

func (blobReader) Close() error { return nil }
