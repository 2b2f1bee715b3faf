package imagestore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/errdefs"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// labelSince is the time when the image got its name, in RFC 3339. The machine that loaded
// or pulled the image sets it, and other machines copy it.
const labelSince = "starling.dev/since"

// version is the meaning of a tag from some time on.
type version struct {
	target ocispec.Descriptor
	since  time.Time
}

func (v version) compare(w version) int {
	return cmp.Or(v.since.Compare(w.since), cmp.Compare(v.target.Digest, w.target.Digest))
}

func sinceOf(image images.Image) time.Time {
	if t, err := time.Parse(time.RFC3339Nano, image.Labels[labelSince]); err == nil {
		return t
	}
	return image.CreatedAt
}

// Renew implements host.Images. If the registry does not answer, it keeps the current
// image.
func (s *Store) Renew(ctx context.Context, given string) (string, error) {
	digest, _, err := s.Refresh(ctx, given)
	return digest, err
}

// Refresh implements host.Refresher.
func (s *Store) Refresh(ctx context.Context, given string) (digest, stale string, err error) {
	ref, err := parseRef(given)
	if err != nil {
		return "", "", err
	}
	defer s.reportProgress(ctx)()

	failed := s.renew(s.in(ctx), ref)
	if failed == nil {
		digest, err = s.Ensure(ctx, given)
		return digest, "", err
	}

	image, err := s.ensure(s.in(ctx), ref, false)
	if err != nil {
		return "", "", s.explain(ref, failed)
	}
	s.cfg.Logger.Warn("can't resolve an image again; using the local one", "image", given, "error", failed)

	return image.Target().Digest.String(), failed.Error(), nil
}

// renew pulls the image of a tag if the registry now has another image for it.
func (s *Store) renew(ctx context.Context, ref imageRef) error {
	if ref.local() || ref.digest != "" {
		return nil
	}
	unlock, err := s.refs.Lock(ctx, ref.name)
	if err != nil {
		return err
	}
	defer unlock()
	return s.pull(ctx, ref)
}

// catchUp gets the image that a name was last given on any reachable manager, so that all pods of one spec run the
// same image. Calls that waited for the same comparison share the next one.
func (s *Store) catchUp(ctx context.Context, ref imageRef, called time.Time) error {
	held, missing := s.held(ctx, ref)
	if last, ok := s.asked.Load(ref.name); missing == nil && (ref.digest != "" || ok && last.(time.Time).After(called)) {
		return nil
	}
	began, members := time.Now(), s.swarm(ctx, ref)
	v, found := members.newest(ctx, missing != nil && ref.local())
	if found && (missing != nil || v.target.Digest != held.Target().Digest && v.compare(version{held.Target(), sinceOf(held.Metadata())}) > 0) {
		err := s.tryEndpoints(ctx, ref, func(registry *endpoint) error { return s.download(ctx, ref, v, members, registry) })
		if step, ok := errors.AsType[*lifecycle.Error](err); ok && step.Code == api.ImagePlatform && missing == nil {
			err = nil // each architecture has its own image of this name
		}
		if err != nil {
			return err
		}
	}
	if ref.digest == "" {
		s.asked.Store(ref.name, began)
	}
	return nil
}

// Latest returns the image that a localhost tag was last given on any reachable manager, and when. It returns "" for other names.
func Latest(ctx context.Context, s *Store, given string) (digest string, since time.Time) {
	ref, err := parseRef(given)
	if err != nil || !ref.local() || ref.digest != "" {
		return "", time.Time{}
	}

	ctx = s.in(ctx)
	v, _ := s.swarm(ctx, ref).newest(ctx, false)
	if held, err := s.client.ImageService().Get(ctx, ref.name); err == nil && v.compare(version{held.Target, sinceOf(held)}) < 0 {
		v = version{held.Target, sinceOf(held)}
	}
	return v.target.Digest.String(), v.since
}

// next returns the time for a new version of a tag. It is later than all known ones, even if a clock was wrong.
func (s *Store) next(ctx context.Context, ref imageRef) time.Time {
	theirs, _ := s.swarm(ctx, ref).newest(ctx, false)
	held, _ := s.client.ImageService().Get(ctx, ref.name)
	return slices.MaxFunc([]time.Time{time.Now(), theirs.since, sinceOf(held)}, time.Time.Compare).Add(1)
}

// name gives a name to an image. If another image had the name, it loses it.
func (s *Store) name(ctx context.Context, ref imageRef, v version, loaded bool) error {
	image := images.Image{Name: ref.name, Target: v.target, Labels: map[string]string{labelSince: v.since.UTC().Format(time.RFC3339Nano)}}
	if loaded {
		image.Labels[labelLoaded] = "yes"
	}
	_, err := s.client.ImageService().Update(ctx, image, "target", "labels")
	if errdefs.IsNotFound(err) {
		_, err = s.client.ImageService().Create(ctx, image)
	}
	return err
}
