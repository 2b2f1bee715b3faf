package oci

import (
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
	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/containerd/v2/core/remotes/docker"
	remoteerrors "github.com/containerd/containerd/v2/core/remotes/errors"
	"github.com/containerd/errdefs"
	"github.com/containerd/log"
	"github.com/containerd/platforms"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"github.com/sirupsen/logrus"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// resolver returns a client for registries.
func (i *Images) resolver(ctx context.Context) remotes.Resolver {
	client := &http.Client{Transport: &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
		TLSHandshakeTimeout:   10 * time.Second,
		ResponseHeaderTimeout: 30 * time.Second,
	}}
	credentials := func(host string) (string, string, error) { return i.cfg.credentials(ctx, host) }
	authorizer := docker.NewDockerAuthorizer(docker.WithAuthClient(client), docker.WithAuthCreds(credentials))
	return docker.NewResolver(docker.ResolverOptions{
		Hosts: docker.ConfigureDefaultRegistries(
			docker.WithClient(client),
			docker.WithAuthorizer(authorizer),
			docker.WithPlainHTTP(i.plainHTTP)),
	})
}

func (i *Images) plainHTTP(host string) (bool, error) {
	name, _, err := net.SplitHostPort(host)
	if err != nil {
		name = host
	}
	if slices.Contains(i.cfg.PlainHTTP, host) || slices.Contains(i.cfg.PlainHTTP, name) {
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

// pull resolves the reference in a separate step, to distinguish an image that doesn't
// exist from one that exists only for other platforms.
func (i *Images) pull(ctx context.Context, ref imageRef) (containerd.Image, error) {
	ctx = quiet(ctx)
	remote := i.resolver(ctx)
	name, target, err := remote.Resolve(ctx, ref.name)
	if err != nil {
		return nil, i.resolveError(ref, err)
	}
	image, err := i.client.Pull(ctx, ref.name,
		containerd.WithResolver(resolved{remote, name, target}),
		containerd.WithPullUnpack,
		containerd.WithPullSnapshotter(snapshotter))
	if err == nil {
		return image, nil
	}
	if found, perr := images.Platforms(ctx, i.client.ContentStore(), target); perr == nil {
		if perr := platformError(ref, found); perr != nil {
			return nil, perr
		}
	}
	return nil, i.pullError(ref, err)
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
	return failure(api.ImagePlatform, nil, "image %s is built for %s, but this machine is %s; build it for %[3]s, or require a suitable machine",
		ref.given, strings.Join(names, ", "), platforms.Format(platforms.DefaultSpec()))
}

// resolveError explains why a registry did not resolve the image.
func (i *Images) resolveError(ref imageRef, err error) error {
	if errdefs.IsNotFound(err) {
		return failure(api.ImageNotFound, err, "registry %s has no image %s; check the name and the tag", ref.domain, ref.given)
	}
	return i.pullError(ref, err)
}

// pullError explains why a registry did not deliver the image.
func (i *Images) pullError(ref imageRef, err error) error {
	var status remoteerrors.ErrUnexpectedStatus
	switch {
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("pull image %s: %w", ref.given, err)
	case errors.Is(err, docker.ErrInvalidAuthorization), errors.As(err, &status) && (status.StatusCode == http.StatusUnauthorized || status.StatusCode == http.StatusForbidden):
		return failure(api.Unauthorized, err, "registry %s refuses image %s: %s", ref.domain, ref.given, i.cfg.advice(ref.domain))
	case errors.As(err, &status) && status.StatusCode < http.StatusInternalServerError:
		return failure(api.ImageNotFound, err, "registry %s did not return image %s: %v", ref.domain, ref.given, err)
	case unreachableRegistry(err):
		return failure(api.RegistryUnreachable, err, "can't reach registry %s for image %s: %v", ref.domain, ref.given, err)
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
func (i *Images) explain(ref imageRef, err error) error {
	var step *lifecycle.Error
	if errors.As(err, &step) {
		return err
	}
	if errdefs.IsUnavailable(err) {
		return &unreachable{socket: i.cfg.Socket, cause: err}
	}
	return fmt.Errorf("make image %s ready: %w", ref.given, err)
}
