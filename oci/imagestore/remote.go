package imagestore

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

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
		theirs, err := configOf(ctx, from, ref.atDigest(remote))
		if err != nil {
			return from.pullError(ref, err)
		}
		same = theirs == config.Digest
		return nil
	})
	return same, err
}

// manifestOrIndex has the members by which a manifest or an index leads to an image's configuration.
type manifestOrIndex struct {
	Config    ocispec.Descriptor   `json:"config"`
	Manifests []ocispec.Descriptor `json:"manifests"`
}

// configOf returns the digest of an image's configuration for this platform, or "" if it has none.
func configOf(ctx context.Context, from remotes.Resolver, name string) (digest.Digest, error) {
	_, target, err := from.Resolve(ctx, name)
	if err != nil {
		return "", err
	}
	fetcher, err := from.Fetcher(ctx, name)
	if err != nil {
		return "", err
	}

	m, err := fetchManifest(ctx, fetcher, target)
	runsHere := func(d ocispec.Descriptor) bool {
		return d.Platform != nil && platforms.DefaultStrict().Match(*d.Platform)
	}
	if i := slices.IndexFunc(m.Manifests, runsHere); i >= 0 {
		m, err = fetchManifest(ctx, fetcher, m.Manifests[i])
	}
	return m.Config.Digest, err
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
