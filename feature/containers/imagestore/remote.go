package imagestore

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"runtime"

	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/platforms"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Head returns the digest that a tag has in its registry, or in a mirror. It asks by HEAD, and pulls nothing.
func (s *Store) Head(ctx context.Context, given string) (digest string, err error) {
	ref, err := parseRef(given)
	if err != nil {
		return "", err
	}

	err = s.tryEndpoints(ctx, ref, func(from *endpoint) error {
		_, target, err := from.Resolve(quiet(ctx), ref.name)
		if err != nil {
			return from.resolveError(ref, err)
		}
		digest = target.Digest.String()
		return nil
	})
	return digest, err
}

// IsCopy reports whether the digest local was loaded or pushed here, and is the same image as the digest remote in a tag's
// registry. An export from Docker has another manifest than its original, but the same configuration.
func (s *Store) IsCopy(ctx context.Context, tag, local, remote string) (same bool, err error) {
	ref, err := parseRef(tag)
	if err != nil {
		return false, err
	}
	ctx = quiet(s.in(ctx))
	loaded, err := s.client.ListImages(ctx, fmt.Sprintf("target.digest==%q,labels.%q", local, labelLoaded))
	if err != nil || len(loaded) == 0 {
		return false, err
	}
	config, err := loaded[0].Config(ctx)
	if err != nil {
		return false, s.explain(ref, err)
	}

	err = s.tryEndpoints(ctx, ref, func(from *endpoint) error {
		theirs, err := configsOf(ctx, from, ref, remote, []string{runtime.GOARCH})
		if err != nil {
			return err
		}
		same = theirs[runtime.GOARCH] == config.Digest.String()
		return nil
	})
	return same, err
}

// Configs returns the digest of an image's configuration for each of some architectures for which a tag's registry has one. Two
// images with the same configuration are the same program. It pulls no layer.
func (s *Store) Configs(ctx context.Context, tag, digest string, architectures []string) (configs map[string]string, err error) {
	ref, err := parseRef(tag)
	if err != nil {
		return nil, err
	}

	err = s.tryEndpoints(ctx, ref, func(from *endpoint) error {
		configs, err = configsOf(quiet(ctx), from, ref, digest, architectures)
		return err
	})
	return configs, err
}

// manifestOrIndex has the members by which a manifest or an index leads to an image's configuration.
type manifestOrIndex struct {
	Config    ocispec.Descriptor   `json:"config"`
	Manifests []ocispec.Descriptor `json:"manifests"`
}

// configsOf is like [Store.Configs], at one endpoint.
func configsOf(ctx context.Context, from *endpoint, ref imageRef, digest string, architectures []string) (map[string]string, error) {
	name := ref.atDigest(digest)
	_, target, err := from.Resolve(ctx, name)
	if err != nil {
		return nil, from.resolveError(ref, err)
	}
	fetcher, err := from.Fetcher(ctx, name)
	if err != nil {
		return nil, from.pullError(ref, err)
	}
	top, err := fetchManifest(ctx, fetcher, target)
	if err != nil {
		return nil, from.pullError(ref, err)
	}

	configs := map[string]string{}
	for _, architecture := range architectures {
		config, err := top.configFor(ctx, fetcher, platforms.Only(ocispec.Platform{OS: "linux", Architecture: architecture}))
		if err != nil {
			return nil, from.pullError(ref, err)
		}
		if config != "" {
			configs[architecture] = config.String()
		}
	}
	return configs, nil
}

// configFor returns the digest of the configuration that a machine would choose, or "" if none suits it.
func (m manifestOrIndex) configFor(ctx context.Context, from remotes.Fetcher, machine platforms.MatchComparer) (digest.Digest, error) {
	if m.Config.Digest != "" {
		platform, err := fetchPlatform(ctx, from, m.Config)
		if err != nil || !machine.Match(platform) {
			return "", err
		}
		return m.Config.Digest, nil
	}

	var best ocispec.Descriptor
	for _, d := range m.Manifests {
		if d.Platform != nil && machine.Match(*d.Platform) && (best.Platform == nil || machine.Less(*d.Platform, *best.Platform)) {
			best = d
		}
	}
	if best.Platform == nil {
		return "", nil
	}
	chosen, err := fetchManifest(ctx, from, best)
	return chosen.Config.Digest, err
}

func fetchPlatform(ctx context.Context, from remotes.Fetcher, config ocispec.Descriptor) (p ocispec.Platform, err error) {
	body, err := from.Fetch(ctx, config)
	if err != nil {
		return p, err
	}
	defer body.Close()

	err = json.NewDecoder(io.LimitReader(body, maxManifest)).Decode(&p)
	return p, err
}

func fetchManifest(ctx context.Context, from remotes.Fetcher, d ocispec.Descriptor) (m manifestOrIndex, err error) {
	body, err := from.Fetch(ctx, d)
	if err != nil {
		return m, err
	}
	defer body.Close()

	raw, _, err := readManifest(body, imageRef{name: d.Digest.String(), digest: d.Digest.String()})
	if err == nil {
		err = json.Unmarshal(raw, &m)
	}
	return m, err
}
