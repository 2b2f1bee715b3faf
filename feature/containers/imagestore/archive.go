package imagestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/errdefs"
	"github.com/containerd/platforms"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Image is an image on this machine.
type Image struct {
	// Ref is its full name, such as "localhost/hello:1".
	Ref string
	// Digest is the digest that the name points to.
	Digest string
	// Size is the compressed size on this machine, in bytes.
	Size int64
	// Missing is the number of bytes that have yet to arrive. Arriving is set until the image is ready to run; Ref
	// is then the name as a spec has it.
	Missing  int64
	Arriving bool
}

// Import loads an archive, as `docker save` or any OCI tool writes it, and makes its images
// ready to run. It returns them sorted by name. It returns an error if the archive has no
// named image.
func (s *Store) Import(ctx context.Context, r io.Reader) ([]Image, error) {
	ctx = s.in(ctx)
	source := &sourceReader{r: r}
	loaded, err := s.importArchive(ctx, source)
	switch {
	case source.err != nil:
		return nil, fmt.Errorf("read the image archive: %w", source.err)
	case errdefs.IsUnavailable(err):
		return nil, Unreachable(s.cfg.Socket, err)
	case errors.As(err, new(*lifecycle.Error)):
		return nil, err
	case err != nil:
		return nil, NewFault(api.Invalid, err, "load the image archive: %v; it must be a tar file as `docker save` writes it", err)
	case len(loaded) == 0:
		return nil, NewFault(api.Invalid, nil, "the image in the archive has no name; save it with its name (docker save NAME:TAG)")
	}
	return s.describe(ctx, loaded)
}

// List returns the images on this machine, sorted by name, and then those that are arriving.
func (s *Store) List(ctx context.Context) ([]Image, error) {
	ctx = s.in(ctx)
	held, err := s.client.ImageService().List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list images: %w", err)
	}
	named := slices.DeleteFunc(held, func(image images.Image) bool { return strings.Contains(image.Name, "@") })
	list, err := s.describe(ctx, named)
	for given, target := range s.transfers.Range {
		list = append(list, progress(ctx, s.client.ContentStore(), given.(string), target.(ocispec.Descriptor)))
	}
	return list, err
}

// progress measures a transfer. The size is 0 until the manifest has arrived.
func progress(ctx context.Context, store content.Store, given string, target ocispec.Descriptor) Image {
	image := Image{Ref: given, Digest: target.Digest.String(), Arriving: true}
	manifest, _ := images.Manifest(ctx, store, target, platforms.Default())
	for _, layer := range manifest.Layers {
		image.Size += layer.Size
		partial, _ := store.Status(ctx, remotes.MakeRefKey(quiet(ctx), layer))
		if _, err := store.Info(ctx, layer.Digest); err != nil {
			image.Missing += layer.Size - partial.Offset
		}
	}
	return image
}

// describe returns the images with their sizes, sorted by name.
func (s *Store) describe(ctx context.Context, list []images.Image) ([]Image, error) {
	var described []Image
	for _, image := range list {
		size, err := image.Size(ctx, s.client.ContentStore(), platforms.Default())
		if err != nil && !errdefs.IsNotFound(err) {
			return nil, fmt.Errorf("measure image %s: %w", image.Name, err)
		}
		described = append(described, Image{Ref: image.Name, Digest: image.Target.Digest.String(), Size: size})
	}
	slices.SortFunc(described, func(a, b Image) int { return cmp.Compare(a.Ref, b.Ref) })
	return described, nil
}

// sourceReader remembers a read error of the source. The import would otherwise report it
// as a malformed archive.
type sourceReader struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (s *sourceReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}
