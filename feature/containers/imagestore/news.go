package imagestore

import (
	"context"
	"net/http"
)

// announce tells this machine and the members that an image was loaded or pushed, so that pods which lack it need not
// wait for their backoff. A member that misses the news finds the image at its next attempt.
func (s *Store) announce(ctx context.Context, ref imageRef) {
	s.cfg.Loaded(ctx, ref.name)

	all := s.swarm(ctx, ref)
	ask(ctx, all, all.members, false, func(ctx context.Context, m Member) (Member, error) {
		answer, err := m.call(ctx, http.MethodPost, ref, "/news/"+ref.suffix(), 0)
		if err != nil {
			return m, err
		}

		return m, answer.Body.Close()
	})
}

// news receives an announcement.
func (r request) news() error {
	ref, err := refOf(r.repository, r.id)
	if err != nil {
		return err
	}
	r.store.cfg.Loaded(r.Context(), ref.name)

	return nil
}

// SameRepository reports whether two references differ at most in their tags and digests.
func SameRepository(a, b string) bool {
	first, errA := parseRef(a)
	second, errB := parseRef(b)

	return errA == nil && errB == nil && first.repository == second.repository
}
