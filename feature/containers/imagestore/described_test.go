package imagestore

import (
	"bytes"
	"context"
	"testing"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// countingStore has one blob under every digest.
type countingStore struct {
	content.Store
	blob  []byte
	reads int
}

func (s *countingStore) ReaderAt(context.Context, ocispec.Descriptor) (content.ReaderAt, error) {
	s.reads++
	return heldBlob{bytes.NewReader(s.blob)}, nil
}

func TestOnlySmallIntactDescriptionsAreRemembered(t *testing.T) {
	small, large := []byte("{}"), make([]byte, maxDescriptionSize+1)
	for name, tt := range map[string]struct {
		mediaType      string
		wanted, stored []byte
		reads          int
	}{
		"manifest":      {ocispec.MediaTypeImageManifest, small, small, 1},
		"configuration": {ocispec.MediaTypeImageConfig, small, small, 1},
		"layer":         {ocispec.MediaTypeImageLayer, small, small, 2},
		"large":         {ocispec.MediaTypeImageConfig, large, large, 2},
		"damaged":       {ocispec.MediaTypeImageConfig, small, []byte("{]"), 2},
	} {
		t.Run(name, func(t *testing.T) {
			store := &countingStore{blob: tt.stored}
			cached := newDescriptions(store)
			desc := ocispec.Descriptor{MediaType: tt.mediaType, Digest: digest.FromBytes(tt.wanted), Size: int64(len(tt.wanted))}
			for range 2 {
				got, err := content.ReadBlob(t.Context(), cached, desc)
				if err != nil || !bytes.Equal(got, tt.stored) {
					t.Fatalf("got %d bytes and %v, want the %d stored ones", len(got), err, len(tt.stored))
				}
			}
			if store.reads != tt.reads {
				t.Errorf("containerd was read %d times, want %d", store.reads, tt.reads)
			}
		})
	}
}
