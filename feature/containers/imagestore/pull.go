package imagestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/errdefs"
	"github.com/containerd/log"
	"github.com/containerd/platforms"
	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/identity"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"github.com/sirupsen/logrus"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
)

// quiet discards the log lines of the registry library. Its errors contain the same
// information.
func quiet(ctx context.Context) context.Context {
	logger := logrus.New()
	logger.SetOutput(io.Discard)
	return log.WithLogger(ctx, logrus.NewEntry(logger))
}

// errLoaded ends a pull, which would hold up the image that a person loads under the same name.
var errLoaded = errors.New("an image of this name is being loaded")

// pull gives a name the image that its registry has for it. The caller has locked the name.
func (s *Store) pull(ctx context.Context, ref imageRef) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s.pulls.Store(ref.name, cancel)
	defer s.pulls.Delete(ref.name)

	err := s.tryEndpoints(ctx, ref, func(from *endpoint) error {
		_, target, err := from.Resolve(quiet(ctx), ref.name)
		if err != nil {
			return from.resolveError(ref, err)
		}

		held, err := s.held(ctx, ref)
		if err == nil && held.Target().Digest == target.Digest {
			return nil
		}

		return s.download(ctx, ref, version{target, s.next(ctx, ref), originPulled}, s.swarm(ctx, ref), from)
	})
	if err != nil && errors.Is(context.Cause(ctx), errLoaded) {
		return errLoaded
	}

	return err
}

// layersAtOnce limits the parallel transfers of one image.
const layersAtOnce = 4

// download gets the missing parts of an image, and names it. Parts that no member delivers come from the registry.
// containerd verifies each part, and unpacks a layer while later ones arrive. After a failure, the next download of
// the name continues with what has arrived.
func (s *Store) download(ctx context.Context, ref imageRef, v version, members *swarm, registry *endpoint) error {
	s.transfers.Store(ref.given, v.target)
	defer s.transfers.Delete(ref.given)

	ctx, err := s.leaseTransfer(quiet(ctx), ref)
	if err != nil {
		return err
	}

	// Members ask for a layer even if this machine has unpacked the same files from another one.
	all := func(_ context.Context, c *containerd.UnpackConfig) error { c.FetchAllContent = true; return nil }
	name := ref.atDigest(v.target.Digest.String())
	_, err = s.client.Pull(ctx, name,
		containerd.WithResolver(resolved{registry, name, v.target}), containerd.WithImageHandlerWrapper(s.fetchParts(ref, v.target, members)),
		containerd.WithPullUnpack, containerd.WithPullSnapshotter(Snapshotter), containerd.WithUnpackOpts([]containerd.UnpackOpt{all}))

	found, _ := images.Platforms(ctx, s.client.ContentStore(), v.target)
	if err := platformError(ref, found); err != nil {
		return err
	}
	if err != nil {
		if s.crowded(ctx) {
			s.releaseTransfer(ctx, ref)
		}
		return registry.pullError(ref, err)
	}

	defer s.releaseTransfer(ctx, ref)

	return s.name(ctx, ref, v, "")
}

// fetchParts returns a handler that asks the members for each part before it asks the registry.
func (s *Store) fetchParts(ref imageRef, target ocispec.Descriptor, members *swarm) func(images.Handler) images.Handler {
	return func(registry images.Handler) images.Handler {
		return images.HandlerFunc(func(ctx context.Context, part ocispec.Descriptor) ([]ocispec.Descriptor, error) {
			if err := s.retain(ctx, "content", part.Digest); err != nil {
				return nil, err
			}

			err := members.fetch(ctx, s.client.ContentStore(), part)
			if err != nil && ref.local() {
				return nil, NewFault(api.StepFailed, nil, "another machine has image %s, but the transfer failed: %v", ref.given, err)
			}

			children, err := s.resume(ctx, registry, part)
			if err == nil && images.IsManifestType(part.MediaType) {
				err = checkParts(ref.given, children)
			}
			if err == nil && images.IsConfigType(part.MediaType) {
				found, _ := images.Platforms(ctx, s.client.ContentStore(), target)
				err = cmp.Or(platformError(ref, found), s.retainLayers(ctx, part)) // before any layer is fetched
			}

			return children, err
		})
	}
}

// resume gets a part from the registry. If the connection breaks, it continues, as long as each request brings new bytes.
func (s *Store) resume(ctx context.Context, registry images.Handler, part ocispec.Descriptor) ([]ocispec.Descriptor, error) {
	store, key := s.client.ContentStore(), remotes.MakeRefKey(ctx, part)
	inherited, _ := store.Status(ctx, key) // without an earlier attempt, the offset is 0

	for offset, restarted := inherited.Offset, false; ; {
		children, err := registry.Handle(ctx, part)
		if err == nil {
			return children, nil
		}

		// Wrong bytes are dropped, and so is a beginning that the registry won't continue. Wrong bytes are worth a second
		// try only if some came from an earlier attempt.
		wrong := errdefs.IsFailedPrecondition(err)
		if wrong || statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
			if s.dropPart(ctx, key) != nil || restarted || (wrong && inherited.Offset == 0) {
				return nil, err
			}
			offset, restarted = 0, true
			continue
		}

		now, _ := store.Status(ctx, key)
		if now.Offset <= offset || !brokenConnection(err) {
			return nil, err
		}
		offset = now.Offset
	}
}

// dropPart deletes an unfinished part. containerd closes its writer in the background, and the deletion fails meanwhile.
func (s *Store) dropPart(ctx context.Context, key string) error {
	const attempts, pause = 20, 50 * time.Millisecond

	for attempt := 1; ; attempt++ {
		err := s.client.ContentStore().Abort(ctx, key)
		if err == nil || errdefs.IsNotFound(err) {
			return nil
		}
		if attempt == attempts || !syncs.After(ctx, pause) {
			return err
		}
	}
}

// retain adds a resource to the context's lease, even if it does not exist yet. The remains of a failed transfer
// or of a removed image are garbage to containerd, and could otherwise vanish just after they were found.
func (s *Store) retain(ctx context.Context, kind string, id digest.Digest) error {
	lease, _ := leases.FromContext(ctx)
	return s.client.LeasesService().AddResource(ctx, leases.Lease{ID: lease}, leases.Resource{ID: id.String(), Type: kind})
}

// retainLayers retains the unpacked layers of the image with this configuration.
func (s *Store) retainLayers(ctx context.Context, config ocispec.Descriptor) error {
	layers, err := images.RootFS(ctx, s.client.ContentStore(), config)
	for _, id := range identity.ChainIDs(layers) {
		err = cmp.Or(err, s.retain(ctx, "snapshots/"+Snapshotter, id))
	}
	return err
}

// resolved is a resolver that already knows the answer to the only question.
type resolved struct {
	remotes.Resolver
	name   string
	target ocispec.Descriptor
}

// Resolve returns the known answer.
func (r resolved) Resolve(context.Context, string) (string, ocispec.Descriptor, error) {
	return r.name, r.target, nil
}

// platformError returns an error if the image has platforms, but not this machine's.
func platformError(ref imageRef, found []ocispec.Platform) error {
	here := platforms.Default()
	var names []string
	for _, p := range found {
		if here.Match(p) {
			return nil
		}
		names = append(names, platforms.Format(p))
	}
	if len(names) == 0 {
		return nil
	}
	return NewFault(api.ImagePlatform, nil,
		"image %s is built for %s, but this machine is %s; build it for %[3]s, or require a suitable machine",
		ref.given, strings.Join(names, ", "), platforms.Format(platforms.DefaultSpec()))
}

// explain returns a step's error unchanged, and adds the image to any other error.
func (s *Store) explain(ref imageRef, err error) error {
	var step *lifecycle.Error
	if errors.As(err, &step) {
		return err
	}
	if errdefs.IsUnavailable(err) {
		return Unreachable(s.cfg.Socket, err)
	}
	return fmt.Errorf("make image %s ready: %w", ref.given, err)
}
