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
	current, others, err := r.keys(ctx)
	if err != nil {
		return nil, err
	}

	var kept []string
	for _, id := range others {
		if !slices.Contains(revoked, id) {
			kept = append(kept, id)
			continue
		}
		if _, failed := r.run(ctx, "", "key", "remove", id); failed != nil {
			kept = append(kept, id)
			err = fmt.Errorf("remove an earlier password: %w", failed)
		}
	}
	if r.wanted == "" || trimmed(r.wanted) == r.Secret[Password] {
		return kept, err
	}

	if failed := r.addKey(ctx, len(kept)+1); failed != nil {
		return kept, fmt.Errorf("add the new password: %w", failed)
	}
	return append(kept, current), err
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

// keys returns the short ID of the key in use, and those of the others in order.
func (r Repository) keys(ctx context.Context) (current string, others []string, err error) {
	out, err := r.run(ctx, "", "key", "list", "--json", "--no-lock")
	if err != nil {
		return "", nil, err
	}
	var list []struct {
		ID      string
		Current bool
	}
	if err := json.Unmarshal(out, &list); err != nil {
		return "", nil, fmt.Errorf("read restic's list of keys: %w", err)
	}

	for _, key := range list {
		id := key.ID[:min(8, len(key.ID))] // some versions print all of it
		if key.Current {
			current = id
		} else {
			others = append(others, id)
		}
	}
	slices.Sort(others)
	return current, others, nil
}
