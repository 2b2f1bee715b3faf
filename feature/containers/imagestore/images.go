package imagestore

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/pkg/namespaces"
	"github.com/containerd/errdefs"
	"github.com/containerd/platforms"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// Snapshotter is the containerd plugin that unpacks images.
const Snapshotter = "overlayfs"

// labelUnpacked links an image's configuration to its unpacked layers. containerd sets it.
const labelUnpacked = "containerd.io/gc.ref.snapshot." + Snapshotter

// Sources says where images come from. All fields are optional.
type Sources struct {
	// PlainHTTP lists registry hosts (HOST or HOST:PORT) that are contacted without TLS.
	// Loopback addresses always are.
	PlainHTTP []string
	// Login returns "USER:PASSWORD" for the host of a registry, or "".
	Login func(ctx context.Context, host string) (string, error)
	// Settings returns the values and files of the config [SettingsConfig], by name.
	Settings func(context.Context) (map[string]string, error)
	// Loaded is called when an image has been loaded or pushed, here or on a member, with its full name.
	Loaded func(ctx context.Context, name string)
	// Members returns the other machines that are alive, in a stable order.
	Members func(context.Context) []Member
	// Untrusted reports whether the other machines list this one as [Member.Untrusted]. It then takes no loads or pushes.
	Untrusted func() bool
}

// Config configures a [Store].
type Config struct {
	Logger *slog.Logger
	// Socket names containerd in errors.
	Socket string
	Sources
}

// Store manages the images on this machine. Its methods may be called concurrently.
type Store struct {
	cfg    Config
	client *containerd.Client
	// described is for images that this machine is known to have; see [descriptions].
	described *containerd.Client
	// refs serialises the changes of a name.
	refs syncs.KeyedMutex
	// collecting prevents the collection of images while one is settled for a pod. It is locked after refs.
	collecting sync.RWMutex
	// asked holds, by name, when the last successful comparison with the members began.
	asked sync.Map
	// transfers holds the descriptor of each image that is arriving, by the reference as it was given.
	transfers sync.Map
	// pulls holds the context.CancelCauseFunc of each running pull, by name.
	pulls    sync.Map
	limits   rateLimits
	progress progressWatchers
}

var _ host.Images = (*Store)(nil)

// New returns the store of the client's default namespace.
func New(client *containerd.Client, cfg Config) (*Store, error) {
	if cfg.Members == nil {
		cfg.Members = func(context.Context) []Member { return nil }
	}
	if cfg.Loaded == nil {
		cfg.Loaded = func(context.Context, string) {}
	}
	if cfg.Untrusted == nil {
		cfg.Untrusted = func() bool { return false }
	}

	described, err := withDescriptions(client)
	if err != nil {
		return nil, fmt.Errorf("prepare the reading of images: %w", err)
	}
	return &Store{cfg: cfg, client: client, described: described}, nil
}

// in returns a context for calls to containerd.
func (s *Store) in(ctx context.Context) context.Context {
	return namespaces.WithNamespace(ctx, s.client.DefaultNamespace())
}

// Ensure implements host.Images. It returns the digest that the reference points to. For an
// image with several platforms that is the index, so that the digest is the same on every
// machine. If any reachable manager has given the tag to another image since, Ensure uses
// that one.
func (s *Store) Ensure(ctx context.Context, given string) (string, error) {
	ref, err := parseRef(given)
	if err != nil {
		return "", err
	}
	defer s.reportProgress(ctx)()
	image, err := s.ensure(s.in(ctx), ref, !ref.local())
	if err != nil {
		return "", s.explain(ref, err)
	}
	return image.Target().Digest.String(), nil
}

// ensure gets an image from the members. If that fails, it may pull the image from its registry.
func (s *Store) ensure(ctx context.Context, ref imageRef, mayPull bool) (containerd.Image, error) {
	called := time.Now()
	unlock, err := s.refs.Lock(ctx, ref.name)
	if err != nil {
		return nil, err
	}
	defer unlock()
	failed := s.catchUp(ctx, ref, called)
	image, err := s.settleHeld(ctx, ref)
	switch {
	case errdefs.IsNotFound(err) && mayPull:
		if err := s.pull(ctx, ref); err != nil {
			return nil, err
		}
		return s.settleHeld(ctx, ref)
	case failed != nil:
		return nil, failed
	case errdefs.IsNotFound(err):
		return nil, s.notFound(ctx, ref, err)
	}
	return image, err
}

// notFound returns the error for an image that no machine has. It says if only the digest differs, as after a new build or export.
func (s *Store) notFound(ctx context.Context, ref imageRef, err error) error {
	if tag, _, pinned := strings.Cut(ref.given, "@"); pinned {
		if other, _ := Latest(ctx, s, tag); other != "" && other != ref.digest {
			return NewFault(api.ImageNotFound, err, "image %s was not found; %s exists with another digest, %.19s", ref.given, tag, other)
		}
	}
	return NewFault(api.ImageNotFound, err, "image %s was not found; load it with peer image load -f FILE", ref.given)
}

// settleHeld settles an image on this machine. Collect can't remove it meanwhile, and a
// later Collect knows the pod that needs it.
func (s *Store) settleHeld(ctx context.Context, ref imageRef) (containerd.Image, error) {
	s.collecting.RLock()
	defer s.collecting.RUnlock()
	image, err := s.held(ctx, ref)
	if err != nil {
		return nil, err
	}
	return image, s.settle(ctx, ref, image.Target())
}

// held returns the image if this machine has everything that its platform needs of it.
func (s *Store) held(ctx context.Context, ref imageRef) (containerd.Image, error) {
	image, err := s.client.GetImage(ctx, ref.name)
	if err != nil {
		return nil, err
	}
	available, _, _, missing, err := images.Check(ctx, s.client.ContentStore(), image.Target(), platforms.Default())
	if err != nil {
		return nil, err
	}
	if !available || len(missing) > 0 {
		return nil, fmt.Errorf("parts of image %s are missing: %w", ref.given, errdefs.ErrNotFound)
	}
	return image, nil
}

// unpack makes the image's layers ready to run. If they are unpacked, it only checks that.
func (s *Store) unpack(ctx context.Context, ref imageRef, image containerd.Image) error {
	config, err := image.Config(ctx)
	if err != nil {
		return err
	}
	// Without the label, the layers may be the remains of another image.
	if info, _ := s.client.ContentStore().Info(ctx, config.Digest); info.Labels[labelUnpacked] != "" {
		if unpacked, err := image.IsUnpacked(ctx, Snapshotter); err != nil || unpacked {
			return err
		}
	}
	ctx, done, err := s.client.WithLease(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = done(context.WithoutCancel(ctx)) }() // the lease also expires by itself
	if err := s.retainLayers(ctx, config); err != nil {
		return err
	}
	if err := image.Unpack(ctx, Snapshotter); err != nil {
		return fmt.Errorf("unpack image %s: %w", ref.given, err)
	}
	return nil
}

// settle makes an image ready to run, and pins it. It fails if the image is for other platforms.
func (s *Store) settle(ctx context.Context, ref imageRef, target ocispec.Descriptor) error {
	found, err := images.Platforms(ctx, s.described.ContentStore(), target)
	if err := cmp.Or(err, platformError(ref, found)); err != nil {
		return err
	}
	image := images.Image{Name: ref.atDigest(target.Digest.String()), Target: target}
	if err := s.unpack(ctx, ref, containerd.NewImage(s.described, image)); err != nil {
		return err
	}
	// A pod that recorded the digest finds the image by this name after the tag has moved.
	if _, err = s.client.ImageService().Create(ctx, image); err != nil && !errdefs.IsAlreadyExists(err) {
		return fmt.Errorf("keep image %s: %w", ref.given, err)
	}
	return nil
}

// Find returns the image for a container: the one with the digest, if that is given, else
// the one that the reference points to now.
func (s *Store) Find(ctx context.Context, given, digest string) (containerd.Image, error) {
	ref, err := parseRef(given)
	if err != nil {
		return nil, err
	}
	name := ref.name
	if digest != "" {
		name = ref.atDigest(digest)
	}
	image, err := s.described.GetImage(ctx, name)
	if errdefs.IsNotFound(err) {
		return nil, NewFault(api.ImageNotFound, err, "image %s is no longer on this machine", name)
	}
	return image, err
}
