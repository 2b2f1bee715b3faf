package oci

import (
	"context"
	"time"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/errdefs"
)

// labelSince is the time when the image got its name, in RFC 3339. The machine that loaded
// or pulled the image sets it, and other machines copy it.
const labelSince = "starling.dev/since"

// askAgain is how long the other machines' answer about a tag is valid for further pods.
const askAgain = 2 * time.Second

func sinceOf(image images.Image) time.Time {
	if t, err := time.Parse(time.RFC3339Nano, image.Labels[labelSince]); err == nil {
		return t
	}
	return image.CreatedAt
}

// Renew implements host.Images. If the registry does not answer, it keeps the current
// image.
func (i *Images) Renew(ctx context.Context, given string) (string, error) {
	ref, err := parseRef(given)
	if err != nil {
		return "", err
	}
	i.asked.Delete(ref.name)
	if err := i.renew(i.in(ctx), ref); err != nil {
		i.cfg.Logger.Warn("can't resolve an image again; using the local one", "image", given, "error", err)
	}
	return i.Ensure(ctx, given)
}

// renew pulls the image of a tag if the registry now has another image for it.
func (i *Images) renew(ctx context.Context, ref imageRef) error {
	if ref.local() || ref.digest != "" {
		return nil
	}
	unlock, err := i.refs.lock(ctx, ref.name)
	if err != nil {
		return err
	}
	defer unlock()
	held, err := i.client.ImageService().Get(ctx, ref.name)
	if err != nil {
		return nil // Ensure gets it
	}
	_, target, err := i.resolver(ctx).Resolve(quiet(ctx), ref.name)
	if err != nil || target.Digest == held.Target.Digest {
		return err
	}
	image, err := i.pull(ctx, ref)
	if err != nil {
		return err
	}
	return i.rename(ctx, ref, image.Metadata(), time.Now())
}

// catchUp updates a tag to the image that it was last given on any reachable machine, so
// that all pods of one spec run the same image. If it can't get that image, the tag stays
// as it is.
func (i *Images) catchUp(ctx context.Context, ref imageRef) {
	last, known := i.asked.Load(ref.name)
	if ref.digest != "" || i.cfg.Fetcher == nil || known && time.Since(last.(time.Time)) < askAgain {
		return
	}
	i.asked.Store(ref.name, time.Now())
	digest, since := i.cfg.Fetcher.Newest(ctx, ref.name)
	held, err := i.client.ImageService().Get(ctx, ref.name)
	if digest == "" || err == nil && (held.Target.Digest.String() == digest || !since.After(sinceOf(held))) {
		return
	}
	newest, err := parseRef(ref.atDigest(digest))
	if err != nil {
		return // only a faulty machine returns such a digest
	}
	image, err := i.held(ctx, newest)
	if errdefs.IsNotFound(err) {
		image, err = i.fetch(ctx, newest)
	}
	if err == nil {
		err = i.rename(ctx, ref, image.Metadata(), since)
	}
	if err != nil {
		i.cfg.Logger.Warn("can't fetch the newer image of this name from another machine", "image", ref.given, "digest", digest, "error", err)
	}
}

// rename gives a name to an image on this machine.
func (i *Images) rename(ctx context.Context, ref imageRef, image images.Image, since time.Time) error {
	image.Name, image.Labels = ref.name, map[string]string{labelSince: since.UTC().Format(time.RFC3339Nano)}
	_, err := i.name(ctx, image)
	return err
}
