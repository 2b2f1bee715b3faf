package updater

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// Registry reaches the registries of images, within their rate limits. The machine's image store implements it.
type Registry interface {
	// Head returns the digest that a tag has now.
	Head(ctx context.Context, tag string) (string, error)
	// LoadedDigest returns the digest of the image that was last loaded or pushed with a tag, or "".
	LoadedDigest(ctx context.Context, tag string) string
	// IsCopy reports whether a loaded image equals one of the registry, although their digests differ.
	IsCopy(ctx context.Context, tag, local, remote string) (bool, error)
	// Configs returns the digest of an image's configuration for each of some architectures for which it has one.
	Configs(ctx context.Context, tag, digest string, architectures []string) (map[string]string, error)
	// Ensure pulls an image.
	Ensure(ctx context.Context, image string) (string, error)
}

// tags caches the answers of registries, so that a tag costs one request for each scheduled time.
type tags struct {
	registry Registry
	copies   memo[[2]string, bool]              // by the local and the remote digest
	configs  memo[[2]string, map[string]string] // by the image and the architectures

	mu      sync.Mutex        // guards answers
	answers map[string]answer // by tag
}

type answer struct {
	at     time.Time
	digest string
	err    error
}

// memo keeps answers that never change. The zero value is ready.
type memo[K comparable, V any] struct{ known sync.Map }

func (m *memo[K, V]) get(key K, ask func() (V, error)) (V, error) {
	if v, ok := m.known.Load(key); ok {
		return v.(V), nil
	}
	v, err := ask()
	if err == nil {
		m.known.Store(key, v)
	}
	return v, err
}

func newTags(r Registry) *tags { return &tags{registry: r, answers: map[string]answer{}} }

// head returns a digest that a tag has had since a time.
func (t *tags) head(ctx context.Context, tag string, since, now time.Time) (string, error) {
	t.mu.Lock()
	maps.DeleteFunc(t.answers, func(_ string, a answer) bool { return now.Sub(a.at) >= retryAfter })
	a, known := t.answers[tag]
	t.mu.Unlock()
	if known && !a.at.Before(since) {
		return a.digest, a.err
	}

	a.at = now
	a.digest, a.err = t.registry.Head(ctx, tag)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.answers[tag] = a
	return a.digest, a.err
}

// anyIdentical reports whether one of some digests of a tag is the image with the digest remote, or a loaded copy of it.
func (t *tags) anyIdentical(ctx context.Context, tag string, digests []string, remote string) (bool, error) {
	if slices.Contains(digests, remote) {
		return true, nil
	}
	for _, local := range digests {
		same, err := t.copies.get([2]string{local, remote}, func() (bool, error) { return t.registry.IsCopy(ctx, tag, local, remote) })
		if same || err != nil {
			return same, err
		}
	}
	return false, nil
}

// allEqual reports whether some digests are the same program as the digest remote, on all machines that may run a container. It
// fails if remote lacks one of their architectures.
func (t *tags) allEqual(ctx context.Context, c container, digests []string, remote string) (bool, error) {
	for _, local := range digests {
		same, err := t.anyIdentical(ctx, c.tag, []string{local}, remote)
		if err == nil && !same {
			same, err = t.isSameProgram(ctx, c, local, remote)
		}
		if err != nil || !same {
			return false, err
		}
	}
	return true, nil
}

func (t *tags) isSameProgram(ctx context.Context, c container, local, remote string) (bool, error) {
	now, err := t.configsOf(ctx, c, remote)
	if err != nil {
		return false, err
	}
	before, err := t.configsOf(ctx, c, local)
	if err != nil && !hasCode(err, api.ImageNotFound) { // the registry may have removed it, or never had it
		return false, err
	}

	same := true
	for _, architecture := range c.of.eligible {
		if before[architecture] == "" && !slices.Contains(c.of.inUse, architecture) {
			continue // the pods can't run there today
		}
		if now[architecture] == "" {
			return false, fmt.Errorf("the new image of %s is not built for %s", c.tag, architecture)
		}
		same = same && now[architecture] == before[architecture]
	}
	return same && len(before) > 0, nil
}

func (t *tags) configsOf(ctx context.Context, c container, digest string) (map[string]string, error) {
	return t.configs.get([2]string{c.tag + "@" + digest, strings.Join(c.of.eligible, " ")}, func() (map[string]string, error) {
		return t.registry.Configs(ctx, c.tag, digest, c.of.eligible)
	})
}
