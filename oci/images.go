package oci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/errdefs"
	"github.com/containerd/platforms"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
)

// Images manages the images on this machine.
type Images struct{ *Runtime }

var _ host.Images = (*Images)(nil)

// ErrNotHeld means that no reachable machine has the image.
var ErrNotHeld = errors.New("no reachable machine has the image")

// Fetcher gets an image from another peer instead of its registry.
type Fetcher interface {
	// Fetch writes the image as an archive for Import. If no reachable machine holds it,
	// Fetch returns ErrNotHeld before it writes anything. It may be called concurrently for
	// different images.
	Fetch(ctx context.Context, ref string, w io.Writer) error
	// Newest returns the image to which a name was last given, as far as reachable
	// machines know, and the time of that. The digest is empty if none has the name.
	Newest(ctx context.Context, name string) (digest string, since time.Time)
}

// Ensure implements host.Images. It returns the digest that the reference points to. For an
// image with several platforms that is the index, so that the digest is the same on every
// machine. If any reachable machine has given the tag to another image since, Ensure uses
// that one.
func (i *Images) Ensure(ctx context.Context, given string) (string, error) {
	ref, err := parseRef(given)
	if err != nil {
		return "", err
	}
	ctx = i.in(ctx)
	unlock, err := i.refs.lock(ctx, ref.name)
	if err != nil {
		return "", err
	}
	defer unlock()
	i.catchUp(ctx, ref)
	image, err := i.settleHeld(ctx, ref)
	if errdefs.IsNotFound(err) {
		if _, err = i.bring(ctx, ref); err == nil {
			image, err = i.settleHeld(ctx, ref)
		}
	}
	if err != nil {
		return "", i.explain(ref, err)
	}
	return image.Target().Digest.String(), nil
}

// settleHeld settles an image on this machine. Collect can't remove it meanwhile, and a
// later Collect knows the pod that needs it.
func (i *Images) settleHeld(ctx context.Context, ref imageRef) (containerd.Image, error) {
	i.collecting.RLock()
	defer i.collecting.RUnlock()
	image, err := i.held(ctx, ref)
	if err != nil {
		return nil, err
	}
	return image, i.settleImage(ctx, ref, image)
}

// held returns the image if this machine has everything that its platform needs of it.
func (i *Images) held(ctx context.Context, ref imageRef) (containerd.Image, error) {
	image, err := i.get(ctx, ref.name)
	if err != nil {
		return nil, err
	}
	available, _, _, missing, err := images.Check(ctx, i.client.ContentStore(), image.Target(), platforms.Default())
	if err != nil {
		return nil, err
	}
	if !available || len(missing) > 0 {
		return nil, fmt.Errorf("parts of image %s are missing: %w", ref.given, errdefs.ErrNotFound)
	}
	return image, nil
}

// get returns the image with a full name. An earlier version could store an image under the
// digest of another one; get removes such a name.
func (i *Images) get(ctx context.Context, name string) (containerd.Image, error) {
	image, err := i.client.GetImage(ctx, name)
	if err != nil {
		return nil, err
	}
	_, digest, fixed := strings.Cut(name, "@")
	if !fixed || digest == image.Target().Digest.String() {
		return image, nil
	}
	return nil, errors.Join(fmt.Errorf("image %s has the digest %s: %w", name, image.Target().Digest, errdefs.ErrNotFound), i.forget(ctx, name))
}

// bring fetches the image from a peer. If that fails, it pulls the image from its registry.
func (i *Images) bring(ctx context.Context, ref imageRef) (containerd.Image, error) {
	if i.cfg.Fetcher != nil {
		image, err := i.fetch(ctx, ref)
		if err == nil {
			return image, nil
		}
		if !errors.Is(err, ErrNotHeld) {
			if ref.local() {
				return nil, failure(api.StepFailed, nil, "another machine has the image, but the transfer failed: %v", err)
			}
			i.cfg.Logger.Warn("could not fetch an image from another machine", "image", ref.given, "error", err)
		}
	}
	if ref.local() {
		return nil, failure(api.ImageNotFound, nil, "image %s is not on this machine; load it with peer image load -f FILE", ref.given)
	}
	return i.pull(ctx, ref)
}

// fetch imports the archive that the Fetcher writes. It accepts only the requested name,
// because the other machine can name its images as it likes.
func (i *Images) fetch(ctx context.Context, ref imageRef) (containerd.Image, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, w := io.Pipe()
	go func() { w.CloseWithError(i.cfg.Fetcher.Fetch(ctx, ref.name, w)) }()
	_, err := i.load(ctx, r, nil, func(name string) bool { return name == ref.name })
	r.CloseWithError(errors.Join(err, io.ErrClosedPipe))
	if err != nil {
		return nil, fmt.Errorf("fetch image %s: %w", ref.given, err)
	}
	return i.held(ctx, ref)
}

// unpack makes the image's layers ready to run. If they are unpacked, it only checks that.
func (i *Images) unpack(ctx context.Context, ref imageRef, image containerd.Image) error {
	unpacked, err := image.IsUnpacked(ctx, snapshotter)
	if err != nil || unpacked {
		return err
	}
	if err := image.Unpack(ctx, snapshotter); err != nil {
		return fmt.Errorf("unpack image %s: %w", ref.given, err)
	}
	return nil
}

// pin gives the image a second name with its digest. A pod that recorded the digest then
// finds it after the tag has moved, and it is not collected meanwhile.
func (i *Images) pin(ctx context.Context, ref imageRef, image images.Image) error {
	image.Name, image.Labels = ref.atDigest(image.Target.Digest.String()), nil
	_, err := i.client.ImageService().Create(ctx, image)
	if err != nil && !errdefs.IsAlreadyExists(err) {
		return fmt.Errorf("keep image %s: %w", ref.given, err)
	}
	return nil
}

// settleImage makes an image on this machine ready to run, and pins it. It removes an image
// for other platforms, so that the next attempt looks it up again: the tag may have been
// corrected by then.
func (i *Images) settleImage(ctx context.Context, ref imageRef, image containerd.Image) error {
	found, err := images.Platforms(ctx, i.client.ContentStore(), image.Target())
	if err != nil {
		return err
	}
	if err := platformError(ref, found); err != nil {
		return errors.Join(err, i.forget(ctx, image.Name()))
	}
	if err := i.unpack(ctx, ref, image); err != nil {
		return err
	}
	return i.pin(ctx, ref, image.Metadata())
}

// forget deletes a name. containerd then deletes unreferenced content.
func (i *Images) forget(ctx context.Context, name string) error {
	err := i.client.ImageService().Delete(ctx, name)
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("remove image %s: %w", name, err)
	}
	return nil
}

// image returns the image for a container: the one with the digest, if that is given, else
// the one that the reference points to now.
func (i *Images) image(ctx context.Context, given, digest string) (containerd.Image, error) {
	ref, err := parseRef(given)
	if err != nil {
		return nil, err
	}
	name := ref.name
	if digest != "" {
		name = ref.atDigest(digest)
	}
	image, err := i.get(ctx, name)
	if errdefs.IsNotFound(err) {
		return nil, failure(api.ImageNotFound, err, "image %s is no longer on this machine", name)
	}
	return image, err
}
