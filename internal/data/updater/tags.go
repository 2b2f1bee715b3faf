package updater

import (
	"context"
	"maps"
	"time"
)

// Registry reaches the registries of images, within their rate limits. The machine's image store implements it.
type Registry interface {
	// Head returns the digest that a tag has now.
	Head(ctx context.Context, tag string) (string, error)
	// IsCopy reports whether a loaded image equals one of the registry, although their digests differ.
	IsCopy(ctx context.Context, tag, local, remote string) (bool, error)
	// Ensure pulls an image.
	Ensure(ctx context.Context, image string) (string, error)
}

// tags caches the answers of registries, so that a tag costs one request for each scheduled time.
type tags struct {
	registry Registry
	answers  map[string]answer  // by tag
	copies   map[[2]string]bool // by the local and the remote digest
}

type answer struct {
	at     time.Time
	digest string
	err    error
}

func newTags(r Registry) tags {
	return tags{registry: r, answers: map[string]answer{}, copies: map[[2]string]bool{}}
}

// head returns a digest that a tag has had since a time.
func (t tags) head(ctx context.Context, tag string, since, now time.Time) (string, error) {
	maps.DeleteFunc(t.answers, func(_ string, a answer) bool { return now.Sub(a.at) >= retryAfter })

	a, known := t.answers[tag]
	if !known || a.at.Before(since) {
		a.at = now
		a.digest, a.err = t.registry.Head(ctx, tag)
		t.answers[tag] = a
	}
	return a.digest, a.err
}

// allEqual reports whether all running digests of a tag are the image with the digest remote.
func (t tags) allEqual(ctx context.Context, tag string, running []string, remote string) (bool, error) {
	for _, local := range running {
		if local == remote {
			continue
		}

		pair := [2]string{local, remote}
		if _, known := t.copies[pair]; !known {
			same, err := t.registry.IsCopy(ctx, tag, local, remote)
			if err != nil {
				return false, err
			}
			t.copies[pair] = same
		}
		if !t.copies[pair] {
			return false, nil
		}
	}
	return true, nil
}

// anyEqual is like allEqual, for at least one of the digests.
func (t tags) anyEqual(ctx context.Context, tag string, digests []string, remote string) (bool, error) {
	for _, local := range digests {
		if same, err := t.allEqual(ctx, tag, []string{local}, remote); same || err != nil {
			return same, err
		}
	}
	return false, nil
}
