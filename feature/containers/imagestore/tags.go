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

// labelOrigin holds the [origin] of a tag's image. Other machines copy it, unlike labelLoaded.
const labelOrigin = "starling.dev/origin"

// origin says how a tag got its image.
type origin string

const (
	originLoaded origin = "loaded" // or pushed, which takes the role privileged
	originPulled origin = "pulled" // for any pod
	// originUnknown is that of an image that an earlier release has pulled or passed on.
	originUnknown origin = "unknown"
)

// version is the meaning of a tag from some time on.
type version struct {
	target ocispec.Descriptor
	since  time.Time
	origin origin
}

// compare orders versions by their time. But no pull overrides a load, since the load's machines may only have been unreachable.
func (v version) compare(w version) int {
	switch {
	case v.origin == originLoaded && w.origin == originPulled:
		return 1
	case v.origin == originPulled && w.origin == originLoaded:
		return -1
	}

	// An earlier release has passed a load on without its origin. The name of a load sorts before the others.
	return cmp.Or(v.since.Compare(w.since), cmp.Compare(v.target.Digest, w.target.Digest), cmp.Compare(w.origin, v.origin))
}

func versionOf(image images.Image) version {
	v := version{target: image.Target, since: image.CreatedAt}
	if t, err := time.Parse(time.RFC3339Nano, image.Labels[labelSince]); err == nil {
		v.since = t
	}

	told := origin(image.Labels[labelOrigin]) // earlier releases wrote none
	v.origin = cmp.Or(told, originUnknown)
	if told != originPulled && image.Labels[labelLoaded] != "" {
		v.origin = originLoaded
	}
	return v
}

// Refresh implements host.Images. If the registry does not answer, it keeps the current image.
func (s *Store) Refresh(ctx context.Context, given string) (digest, stale string, err error) {
	ref, err := parseRef(given)
	if err != nil {
		return "", "", err
	}
	defer s.reportProgress(ctx)()

	current, failed := s.renew(s.in(ctx), ref)
	if failed == nil {
		digest, err = s.Ensure(ctx, current.given)
		return digest, "", err
	}

	image, err := s.ensure(s.in(ctx), ref, false)
	if err != nil {
		return "", "", s.explain(ref, failed)
	}
	s.cfg.Logger.Warn("can't resolve an image again; using the local one", "image", given, "error", failed)

	return image.Target().Digest.String(), failed.Error(), nil
}

// renew pulls the image that the registry now has for a tag, and returns a reference to it. A loaded tag keeps its meaning for all
// other pods, so the registry's image is then known only by its digest.
func (s *Store) renew(ctx context.Context, ref imageRef) (imageRef, error) {
	if ref.local() || ref.digest != "" {
		return ref, nil
	}

	unlock, err := s.refs.Lock(ctx, ref.name) // a load may be in progress
	if err != nil {
		return ref, err
	}
	if s.latest(ctx, ref).origin == originLoaded {
		unlock()
		return s.pullByDigest(ctx, ref)
	}
	defer unlock()
	return ref, s.pull(ctx, ref)
}

func (s *Store) pullByDigest(ctx context.Context, tag imageRef) (imageRef, error) {
	digest, err := s.Head(ctx, tag.given)
	if err != nil {
		return tag, err
	}
	pinned, err := parseRef(tag.given + "@" + digest)
	if err != nil {
		return tag, err
	}
	_, err = s.ensure(ctx, pinned, true)
	return pinned, err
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
	if found && (missing != nil || v.replaces(versionOf(held.Metadata()))) {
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

// replaces reports whether a machine that holds a version must take v. The same image may have been loaded since it was pulled.
func (v version) replaces(held version) bool {
	differs := v.target.Digest != held.target.Digest || (v.origin == originLoaded && held.origin != originLoaded)
	return differs && v.compare(held) > 0
}

// Latest returns the image that a localhost tag was last given on any reachable manager, and when. It returns "" for other names.
func Latest(ctx context.Context, s *Store, given string) (digest string, since time.Time) {
	ref, err := parseRef(given)
	if err != nil || !ref.local() || ref.digest != "" {
		return "", time.Time{}
	}

	v := s.latest(s.in(ctx), ref)
	return v.target.Digest.String(), v.since
}

// LoadedDigest returns the image that was last loaded or pushed with a tag on any reachable manager, or "".
func (s *Store) LoadedDigest(ctx context.Context, tag string) string {
	ref, err := parseRef(tag)
	if err != nil {
		return ""
	}

	v := s.latest(s.in(ctx), ref)
	if v.origin != originLoaded && !ref.local() {
		return ""
	}
	return v.target.Digest.String()
}

// latest returns the version of a tag that counts among this machine and the reachable managers, or zero if none has one.
func (s *Store) latest(ctx context.Context, ref imageRef) version {
	v, _ := s.swarm(ctx, ref).newest(ctx, false)
	if held, err := s.client.ImageService().Get(ctx, ref.name); err == nil && v.compare(versionOf(held)) < 0 {
		return versionOf(held)
	}
	return v
}

// next returns the time for a new version of a tag. It is later than all known ones, even if a clock was wrong.
func (s *Store) next(ctx context.Context, ref imageRef) time.Time {
	theirs, _ := s.swarm(ctx, ref).newest(ctx, false)
	held, _ := s.client.ImageService().Get(ctx, ref.name)
	return slices.MaxFunc([]time.Time{time.Now(), theirs.since, versionOf(held).since}, time.Time.Compare).Add(1)
}

// name gives a name to an image. If another image had the name, it loses it. kept is the value of [labelLoaded], or "".
func (s *Store) name(ctx context.Context, ref imageRef, v version, kept string) error {
	labels := map[string]string{labelSince: v.since.UTC().Format(time.RFC3339Nano), labelOrigin: string(v.origin)}
	image := images.Image{Name: ref.name, Target: v.target, Labels: labels}
	if kept != "" {
		image.Labels[labelLoaded] = kept
	}
	_, err := s.client.ImageService().Update(ctx, image, "target", "labels")
	if errdefs.IsNotFound(err) {
		_, err = s.client.ImageService().Create(ctx, image)
	}
	return err
}
