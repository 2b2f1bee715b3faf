package imagestore

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/images/archive"
	"github.com/containerd/errdefs"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"starling.dev/starling/api"
)

// importArchive stores the content of an archive, and names its images.
// Content is stored under the digest of its bytes, so an index, a manifest or a
// layer can't pretend to be another one. The archive chooses the names, so it is an error
// if a name contains a digest that is not the image's.
func (s *Store) importArchive(ctx context.Context, r io.Reader) ([]images.Image, error) {
	ctx, done, err := s.client.WithLease(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = done(ctx) }() // the lease also expires by itself
	store := s.client.ContentStore()
	top, err := archive.ImportIndex(ctx, store, r)
	if err != nil {
		return nil, err
	}
	named, err := namedIn(ctx, store, top)
	if err != nil {
		return nil, err
	}
	for _, image := range named { // before any is named
		if err := checkLayers(ctx, store, image.Name, image.Target); err != nil {
			return nil, err
		}
	}
	for _, image := range named {
		if err := s.accept(ctx, image.Name, image.Target, untilRemoved); err != nil {
			return nil, err
		}
	}
	return named, nil
}

// namedIn returns the named images in an archive's index.
func namedIn(ctx context.Context, store content.Provider, top ocispec.Descriptor) (list []images.Image, err error) {
	raw, err := content.ReadBlob(ctx, store, top)
	if err != nil {
		return nil, err
	}
	var index ocispec.Index
	if err := json.Unmarshal(raw, &index); err != nil {
		return nil, fmt.Errorf("read the archive's index: %w", err)
	}
	for _, m := range index.Manifests {
		name := m.Annotations[images.AnnotationImageName]
		if name == "" {
			name = m.Annotations[ocispec.AnnotationRefName]
		}
		if name == "" {
			continue
		}
		ref, err := parseRef(name)
		if err != nil {
			return nil, err
		}
		if ref.digest != "" && ref.digest != m.Digest.String() {
			return nil, NewFault(api.Invalid, nil, "the archive names an image %s, but its digest is %s", name, m.Digest)
		}
		list = append(list, images.Image{Name: ref.name, Target: m})
	}
	return list, nil
}

// presentChildren is like images.Children, but skips content that the archive doesn't
// include. An archive need not have all platforms of an image.
func presentChildren(store content.Provider) images.HandlerFunc {
	return func(ctx context.Context, desc ocispec.Descriptor) ([]ocispec.Descriptor, error) {
		children, err := images.Children(ctx, store, desc)
		if errdefs.IsNotFound(err) {
			return nil, images.ErrSkipDesc
		}
		return children, err
	}
}

// accept names an image that a person has loaded or pushed, and keeps it as [labelLoaded] says. The caller holds a lease on its content.
func (s *Store) accept(ctx context.Context, name string, target ocispec.Descriptor, kept string) error {
	ref, err := parseRef(name)
	if err != nil {
		return err
	}
	if s.cfg.Untrusted() {
		return NewFault(api.Unauthorized, nil, "this machine is a member, and can't name an image; load or push %s on a manager", name)
	}
	if cancel, ok := s.pulls.Load(ref.name); ok {
		cancel.(context.CancelCauseFunc)(errLoaded)
	}
	unlock, err := s.refs.Lock(ctx, ref.name)
	if err != nil {
		return err
	}
	defer unlock()
	store := s.client.ContentStore()
	if err := images.Walk(ctx, images.SetChildrenLabels(store, presentChildren(store)), target); err != nil {
		return err
	}
	if err := s.settle(ctx, ref, target); err != nil {
		return err
	}
	if err := s.name(ctx, ref, version{target, s.next(ctx, ref), originLoaded}, kept); err != nil {
		return err
	}
	s.announce(ctx, ref)
	return nil
}
