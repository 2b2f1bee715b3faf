package filter

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/GehirnInc/crypt/apr1_crypt"
	"golang.org/x/crypto/bcrypt"

	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/site/routing"
)

const (
	// keptPasswords limits the cache of correct passwords.
	keptPasswords = 1024
	// maxPassword limits the length of a password, in bytes. The time of apr1 grows with it.
	maxPassword = 1024
)

// passwords checks passwords. Hashes are slow on purpose, and a browser sends its password with each request.
type passwords struct {
	// hashing holds a token during each slow check, so that a flood of guesses takes one core at most.
	hashing chan struct{}
	// turns lets only one check of each source wait for that token, so that a flood delays others by one check.
	turns syncs.KeyedMutex

	mu      sync.Mutex
	correct map[[sha256.Size]byte]bool // by the digest of hash and password
}

func newPasswords() *passwords {
	return &passwords{hashing: make(chan struct{}, 1), correct: map[[sha256.Size]byte]bool{}}
}

func (p *passwords) authenticate(w http.ResponseWriter, r *http.Request, b *routing.Basic, v Visit) (ok bool) {
	if len(b.Users) == 0 {
		refuse(w, http.StatusServiceUnavailable, "the site's users are not known")
		return false
	}

	user, password, given := r.BasicAuth()
	_, known := b.Users[user]
	checked := user
	if given && !known {
		checked = slices.Min(slices.Collect(maps.Keys(b.Users))) // or the time would tell which users exist
	}
	if !given || !p.matches(r.Context(), v.Source, routing.Stored(checked, b.Users[checked]), password) || !known {
		w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Basic realm=%q, charset="UTF-8"`, v.Site))
		refuse(w, http.StatusUnauthorized, "this site needs a user and a password")
		return false
	}

	if b.Consume {
		r.Header.Del("Authorization")
	}
	r.Header.Set(routing.UserHeader, user)
	return true
}

// matches compares a password with a stored one, or with a hash as htpasswd writes it.
func (p *passwords) matches(ctx context.Context, source netip.Addr, stored, password string) bool {
	switch {
	case stored == "" || len(password) > maxPassword:
		return false
	case strings.HasPrefix(stored, "{SHA}"):
		sum := sha1.Sum([]byte(password))
		return equal(stored, "{SHA}"+base64.StdEncoding.EncodeToString(sum[:]))
	case !routing.IsHash(stored):
		return equal(stored, password)
	case !routing.IsUsableHash(stored):
		return false
	}

	key := sha256.Sum256(fmt.Appendf(nil, "%q %q", stored, password))
	if p.known(key) {
		return true
	}

	unlock, err := p.turns.Lock(ctx, netutil.SourceOf(source).String())
	if err != nil {
		return false
	}
	defer unlock()

	select {
	case p.hashing <- struct{}{}:
		defer func() { <-p.hashing }()
	case <-ctx.Done():
		return false
	}
	if !p.known(key) && !hashMatches(stored, password) {
		return false
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.correct) >= keptPasswords {
		clear(p.correct)
	}
	p.correct[key] = true
	return true
}

func (p *passwords) known(key [sha256.Size]byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.correct[key]
}

func hashMatches(hash, password string) bool {
	if strings.HasPrefix(hash, apr1_crypt.MagicPrefix) {
		return apr1_crypt.New().Verify(hash, []byte(password)) == nil
	}
	return bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
}

// equal compares two texts in a time that depends on neither.
func equal(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}
