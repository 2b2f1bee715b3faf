package oci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/images/archive"
	"github.com/containerd/errdefs"
	"github.com/containerd/platforms"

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
	// Since is when the name was given to this image, on any machine.
	Since time.Time
}

// Import loads an archive, as `docker save` or any OCI tool writes it, and makes its images
// ready to run. It returns them sorted by name. It returns an error if the archive has no
// named image.
func (i *Images) Import(ctx context.Context, r io.Reader) ([]Image, error) {
	all := func(string) bool { return true }
	loaded, err := i.load(i.in(ctx), r, map[string]string{labelLoaded: "yes", labelSince: time.Now().UTC().Format(time.RFC3339Nano)}, all)
	if err != nil {
		return nil, err
	}
	return i.describe(i.in(ctx), loaded)
}

// load is like Import, but returns containerd's own type. It labels the images, and loads
// only those whose names take accepts.
func (i *Images) load(ctx context.Context, r io.Reader, labels map[string]string, take func(name string) bool) ([]images.Image, error) {
	source := &sourceReader{r: r}
	loaded, err := i.importArchive(ctx, source, labels, take)
	switch {
	case source.err != nil:
		return nil, fmt.Errorf("read the image archive: %w", source.err)
	case errdefs.IsUnavailable(err):
		return nil, &unreachable{socket: i.cfg.Socket, cause: err}
	case errors.As(err, new(*lifecycle.Error)):
		return nil, err
	case err != nil:
		return nil, failure(api.Invalid, err, "load the image archive: %v; it must be a tar file as `docker save` writes it", err)
	case len(loaded) == 0:
		return nil, failure(api.Invalid, nil, "the image in the archive has no name; save it with its name (docker save NAME:TAG)")
	}
	for _, image := range loaded {
		ref, err := parseRef(image.Name)
		if err != nil {
			return nil, err
		}
		if err := i.settleImage(ctx, ref, containerd.NewImage(i.client, image)); err != nil {
			return nil, err
		}
	}
	return loaded, nil
}

// Export writes an image on this machine as an archive for Import, which keeps the digest.
// The error wraps ErrNotHeld if the image is not here.
func (i *Images) Export(ctx context.Context, given string, w io.Writer) error {
	ref, err := parseRef(given)
	if err != nil {
		return err
	}
	ctx = i.in(ctx)
	image, err := i.client.ImageService().Get(ctx, ref.name)
	if errdefs.IsNotFound(err) {
		return fmt.Errorf("export image %s: %w", given, ErrNotHeld)
	}
	if err != nil {
		return fmt.Errorf("export image %s: %w", given, err)
	}
	err = i.client.Export(ctx, w,
		archive.WithImages([]images.Image{image}),
		archive.WithPlatform(platforms.Default()),
		archive.WithSkipMissing(i.client.ContentStore()))
	if err != nil {
		return fmt.Errorf("export image %s: %w", given, err)
	}
	return nil
}

// List returns the images on this machine, sorted by name.
func (i *Images) List(ctx context.Context) ([]Image, error) {
	ctx = i.in(ctx)
	held, err := i.client.ImageService().List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list images: %w", err)
	}
	named := slices.DeleteFunc(held, func(image images.Image) bool { return strings.Contains(image.Name, "@") })
	return i.describe(ctx, named)
}

// describe returns the images with their sizes, sorted by name.
func (i *Images) describe(ctx context.Context, list []images.Image) ([]Image, error) {
	var described []Image
	for _, image := range list {
		size, err := image.Size(ctx, i.client.ContentStore(), platforms.Default())
		if err != nil && !errdefs.IsNotFound(err) {
			return nil, fmt.Errorf("measure image %s: %w", image.Name, err)
		}
		described = append(described, Image{Ref: image.Name, Digest: image.Target.Digest.String(), Size: size, Since: sinceOf(image)})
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
