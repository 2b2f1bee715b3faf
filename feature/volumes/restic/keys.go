package restic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
)

// A repository has one key for each password that opens it. This file finds a password that does, and adds and removes keys.

// ErrWrongPassword means that the repository has no key for a password.
var ErrWrongPassword = errors.New("the password does not open it")

// maxKeys is the number of keys that restic tries. With more, even a right password may be refused.
const maxKeys = 20

// Unlock is like [Repository.Open]. If the repository has no key for its password yet, it tries the earlier ones in order.
// It returns the repository with the password that has opened it, and changes no key.
func (r Repository) Unlock(ctx context.Context, create bool, earlier iter.Seq[string]) (Repository, error) {
	refusal := r.Open(ctx, create)
	if !errors.Is(refusal, ErrWrongPassword) {
		return r, refusal
	}

	tried := map[string]bool{r.Secret[Password]: true, "": true}
	for password := range forms(r.Secret[Password], earlier) {
		if tried[password] {
			continue
		}
		tried[password] = true

		other := r.withPassword(password)
		other.wanted = r.Secret[Password]
		if err := other.Open(ctx, false); !errors.Is(err, ErrWrongPassword) {
			return other, err
		}
	}

	const format = "%w, and neither does an earlier one; set one that does with `peer secret set`, in %s"
	return r, fmt.Errorf(format, refusal, r.SecretName)
}

// forms returns the passwords that a key may have, if restic has created the repository with one of the given ones, or added that.
func forms(current string, earlier iter.Seq[string]) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !yield(trimmed(current)) {
			return
		}
		for password := range earlier {
			if !yield(password) || !yield(trimmed(password)) {
				return
			}
		}
	}
}

// trimmed returns a password as restic reads it from a file.
func trimmed(password string) string {
	return strings.TrimSpace(strings.TrimPrefix(password, "\ufeff"))
}

func (r Repository) withPassword(password string) Repository {
	r.Secret = maps.Clone(r.Secret)
	r.Secret[Password] = password
	return r
}

// Rekey removes the revoked keys, except the one in use, and gives the secret's password a key if it has none. It returns the IDs of
// the other keys that remain, also after a failure if it has listed them.
func (r Repository) Rekey(ctx context.Context, revoked []string) (others []string, err error) {
	current, listed, err := r.keys(ctx)
	if err != nil {
		return nil, err
	}

	var kept []string
	for _, other := range listed {
		if !slices.Contains(revoked, other.ID) {
			kept = append(kept, other.ID)
			continue
		}
		if failed := r.removeKey(ctx, other, current); failed != nil {
			kept = append(kept, other.ID)
			err = fmt.Errorf("remove a password: %w", failed)
		}
	}
	if r.wanted == "" || trimmed(r.wanted) == r.Secret[Password] {
		return kept, err
	}

	if failed := r.addKey(ctx, len(kept)+1); failed != nil {
		return kept, fmt.Errorf("add the new password: %w", failed)
	}
	return append(kept, current.ID), err
}

// removeKey removes a key, unless it is newer than the current one. A cluster that was restored for a rehearsal would otherwise lock
// its original out.
func (r Repository) removeKey(ctx context.Context, other, current key) error {
	if other.Created > current.Created {
		const format = "the key %s is newer than that of the password in %s, so another cluster may use it; " +
			"to remove it, first set a new password"
		return fmt.Errorf(format, other.ID, r.SecretName)
	}
	_, err := r.run(ctx, "", "key", "remove", other.ID)
	return err
}

// addKey adds a key for the wanted password, to a repository that has some number of keys.
func (r Repository) addKey(ctx context.Context, keys int) error {
	if keys >= maxKeys {
		return fmt.Errorf("the repository has %d passwords, and restic tries no more; remove the others with `peer volume revoke`", keys)
	}
	if trimmed(r.wanted) == "" {
		return errors.New("it has only white space")
	}

	file, err := memoryFile(Password, r.wanted)
	if err != nil {
		return err
	}
	defer file.Close()

	_, err = r.run(ctx, "", "key", "add", "--new-password-file="+pathOf(file))
	return err
}

// key is an entry of restic's list of keys.
type key struct {
	ID      string
	Current bool
	Created string // as [time.DateTime], so the text sorts by time
}

// keys returns the key in use, and the others in order, with short IDs.
func (r Repository) keys(ctx context.Context) (current key, others []key, err error) {
	out, err := r.run(ctx, "", "key", "list", "--json", "--no-lock")
	if err != nil {
		return key{}, nil, err
	}
	var list []key
	if err := json.Unmarshal(out, &list); err != nil {
		return key{}, nil, fmt.Errorf("read restic's list of keys: %w", err)
	}

	for _, k := range list {
		k.ID = k.ID[:min(8, len(k.ID))] // some versions print all of it
		if k.Current {
			current = k
		} else {
			others = append(others, k)
		}
	}
	slices.SortFunc(others, func(a, b key) int { return strings.Compare(a.ID, b.ID) })
	return current, others, nil
}
