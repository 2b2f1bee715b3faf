package imagestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/containerd/v2/core/remotes/docker"
	remoteerrors "github.com/containerd/containerd/v2/core/remotes/errors"
	"github.com/containerd/errdefs"
	"github.com/containerd/log"
	"github.com/containerd/platforms"
	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/identity"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"github.com/sirupsen/logrus"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/oci/fault"
)

// resolver returns a client for registries.
func (s *Store) resolver(ctx context.Context) remotes.Resolver {
	client := &http.Client{Transport: &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
		TLSHandshakeTimeout:   10 * time.Second,
		ResponseHeaderTimeout: 30 * time.Second,
	}}
	credentials := func(host string) (string, string, error) { return s.cfg.credentials(ctx, host) }
	authorizer := docker.NewDockerAuthorizer(docker.WithAuthClient(client), docker.WithAuthCreds(credentials))
	return docker.NewResolver(docker.ResolverOptions{
		Hosts: docker.ConfigureDefaultRegistries(
			docker.WithClient(client),
			docker.WithAuthorizer(authorizer),
			docker.WithPlainHTTP(s.plainHTTP)),
	})
}

func (s *Store) plainHTTP(host string) (bool, error) {
	name, _, err := net.SplitHostPort(host)
	if err != nil {
		name = host
	}
	if slices.Contains(s.cfg.PlainHTTP, host) || slices.Contains(s.cfg.PlainHTTP, name) {
		return true, nil
	}
	return docker.MatchLocalhost(host)
}

// quiet discards the log lines of the registry library. Its errors contain the same
// information.
func quiet(ctx context.Context) context.Context {
	logger := logrus.New()
	logger.SetOutput(io.Discard)
	return log.WithLogger(ctx, logrus.NewEntry(logger))
}

// pull gives a name the image that its registry has for it.
func (s *Store) pull(ctx context.Context, ref imageRef) error {
	_, target, err := s.resolver(ctx).Resolve(quiet(ctx), ref.name)
	if err != nil {
		return s.resolveError(ref, err)
	}
	if held, err := s.held(ctx, ref); err == nil && held.Target().Digest == target.Digest {
		return nil
	}
	return s.download(ctx, ref, version{target, s.next(ctx, ref)}, s.swarm(ctx, ref))
}

// layersAtOnce limits the parallel transfers of one image.
const layersAtOnce = 4

// download gets the missing parts of an image, and names it. Parts that no member delivers come from the registry.
// containerd verifies each part, and unpacks a layer while later ones arrive.
func (s *Store) download(ctx context.Context, ref imageRef, v version, from *swarm) error {
	s.transfers.Store(ref.given, v.target)
	defer s.transfers.Delete(ref.given)
	ctx, done, err := s.client.WithLease(quiet(ctx))
	if err != nil {
		return err
	}
	defer func() { _ = done(context.WithoutCancel(ctx)) }() // the lease also expires by itself
	name, store := ref.atDigest(v.target.Digest.String()), s.client.ContentStore()
	members := func(registry images.Handler) images.Handler {
		return images.HandlerFunc(func(ctx context.Context, part ocispec.Descriptor) ([]ocispec.Descriptor, error) {
			if err := s.retain(ctx, "content", part.Digest); err != nil {
				return nil, err
			}
			if err := from.fetch(ctx, store, part); err != nil && ref.local() {
				return nil, fault.New(api.StepFailed, nil, "another machine has image %s, but the transfer failed: %v", ref.given, err)
			}
			children, err := registry.Handle(ctx, part)
			if err == nil && images.IsConfigType(part.MediaType) {
				err = s.retainLayers(ctx, part)
			}
			return children, err
		})
	}
	// Members ask for a layer even if this machine has unpacked the same files from another one.
	all := func(_ context.Context, c *containerd.UnpackConfig) error { c.FetchAllContent = true; return nil }
	_, err = s.client.Pull(ctx, name,
		containerd.WithResolver(resolved{s.resolver(ctx), name, v.target}), containerd.WithImageHandlerWrapper(members),
		containerd.WithPullUnpack, containerd.WithPullSnapshotter(Snapshotter), containerd.WithUnpackOpts([]containerd.UnpackOpt{all}))
	found, _ := images.Platforms(ctx, store, v.target)
	if err := platformError(ref, found); err != nil {
		return err
	}
	if err != nil {
		return s.pullError(ref, err)
	}
	return s.name(ctx, ref, v, false)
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
	return fault.New(api.ImagePlatform, nil, "image %s is built for %s, but this machine is %s; build it for %[3]s, or require a suitable machine",
		ref.given, strings.Join(names, ", "), platforms.Format(platforms.DefaultSpec()))
}

// resolveError explains why a registry did not resolve the image.
func (s *Store) resolveError(ref imageRef, err error) error {
	if errdefs.IsNotFound(err) {
		return fault.New(api.ImageNotFound, err, "registry %s has no image %s; check the name and the tag", ref.domain, ref.given)
	}
	return s.pullError(ref, err)
}

// pullError explains why a registry did not deliver the image.
func (s *Store) pullError(ref imageRef, err error) error {
	var status remoteerrors.ErrUnexpectedStatus
	var step *lifecycle.Error
	switch {
	case errors.As(err, &step):
		return step
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("pull image %s: %w", ref.given, err)
	case errors.Is(err, docker.ErrInvalidAuthorization), errors.As(err, &status) && (status.StatusCode == http.StatusUnauthorized || status.StatusCode == http.StatusForbidden):
		return fault.New(api.Unauthorized, err, "registry %s refuses image %s: %s", ref.domain, ref.given, s.cfg.advice(ref.domain))
	case errors.As(err, &status) && status.StatusCode < http.StatusInternalServerError:
		return fault.New(api.ImageNotFound, err, "registry %s did not return image %s: %v", ref.domain, ref.given, err)
	case unreachableRegistry(err) && strings.HasPrefix(ref.domain, localDomain+":"):
		return fault.New(api.RegistryUnreachable, err, "can't reach registry %s on the pod's machine; an image that was pushed through `peer forward registry` has the name %s",
			ref.domain, localDomain+strings.TrimPrefix(ref.given, ref.domain))
	case unreachableRegistry(err):
		return fault.New(api.RegistryUnreachable, err, "can't reach registry %s for image %s: %v", ref.domain, ref.given, err)
	}
	return fmt.Errorf("pull image %s: %w", ref.given, err)
}

// unreachableRegistry reports whether the network or the registry itself failed.
func unreachableRegistry(err error) bool {
	var status remoteerrors.ErrUnexpectedStatus
	var network net.Error
	return errors.As(err, &status) || errors.As(err, &network) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// explain returns a step's error unchanged, and adds the image to any other error.
func (s *Store) explain(ref imageRef, err error) error {
	var step *lifecycle.Error
	if errors.As(err, &step) {
		return err
	}
	if errdefs.IsUnavailable(err) {
		return fault.Unreachable(s.cfg.Socket, err)
	}
	return fmt.Errorf("make image %s ready: %w", ref.given, err)
}
