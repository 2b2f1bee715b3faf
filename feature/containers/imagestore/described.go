package imagestore

import (
	"bytes"
	"context"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"google.golang.org/grpc"
)

// The limits of [descriptions].
const (
	maxDescriptions    = 64
	maxDescriptionSize = 64 << 10
)

// descriptions is a content store that remembers the indexes, manifests and configurations that it has read. The start of one container
// reads them about twenty times. They never change, but may have been removed, so it can't tell whether this machine has an image.
type descriptions struct {
	content.Store
	read *lru.Cache[digest.Digest, []byte]
}

func newDescriptions(store content.Store) descriptions {
	read, _ := lru.New[digest.Digest, []byte](maxDescriptions) // it refuses only a size below 1
	return descriptions{Store: store, read: read}
}

// withDescriptions returns a client on the same connection whose images read through [descriptions].
func withDescriptions(client *containerd.Client) (*containerd.Client, error) {
	return containerd.NewWithConn(client.Conn().(*grpc.ClientConn),
		containerd.WithDefaultNamespace(client.DefaultNamespace()),
		containerd.WithServices(containerd.WithContentStore(newDescriptions(client.ContentStore()))))
}

// ReaderAt implements [content.Provider].
func (d descriptions) ReaderAt(ctx context.Context, desc ocispec.Descriptor) (content.ReaderAt, error) {
	isDescription := images.IsIndexType(desc.MediaType) || images.IsManifestType(desc.MediaType) || images.IsConfigType(desc.MediaType)
	if !isDescription || desc.Size > maxDescriptionSize {
		return d.Store.ReaderAt(ctx, desc)
	}
	if blob, ok := d.read.Get(desc.Digest); ok {
		return heldBlob{bytes.NewReader(blob)}, nil
	}

	blob, err := content.ReadBlob(ctx, d.Store, desc)
	if err != nil {
		return nil, err
	}
	if len(blob) <= maxDescriptionSize && digest.FromBytes(blob) == desc.Digest { // a damaged copy may be fetched again
		d.read.Add(desc.Digest, blob)
	}
	return heldBlob{bytes.NewReader(blob)}, nil
}

type heldBlob struct{ *bytes.Reader }

func (heldBlob) Close() error { return nil }
