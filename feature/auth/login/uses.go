package login

import (
	"encoding/json"
	"log/slog"
	"os"
	"sync"
	"time"

	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/peer/identity"
)

// useResolution is how often a token's use is recorded at most.
const useResolution = time.Hour

// TokenUses remembers when each token last logged in at this machine. Its methods may be called concurrently.
type TokenUses struct {
	file string
	log  *slog.Logger

	mu   sync.Mutex           // guards last and the file
	last map[string]time.Time // by [useKey]
}

// useKey tells a token from an earlier one of its name.
func useKey(token identity.User) string { return token.Record.String() }

// OpenTokenUses reads the uses from a file. If that is missing or damaged, no token counts as used.
func OpenTokenUses(file string, log *slog.Logger) *TokenUses {
	u := &TokenUses{file: file, log: log}
	if data, err := os.ReadFile(file); err == nil {
		_ = json.Unmarshal(data, &u.last)
	}
	return u
}

// Note records a login, if the user is a token with an end. It forgets the tokens that are not among all users.
func (u *TokenUses) Note(user identity.User, all []identity.User, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if user.Expires.IsZero() || now.Sub(u.last[useKey(user)]).Abs() < useResolution {
		return
	}

	kept := map[string]time.Time{}
	for _, other := range all {
		if at, used := u.last[useKey(other)]; used {
			kept[useKey(other)] = at
		}
	}
	kept[useKey(user)] = now
	u.last = kept

	data, _ := json.Marshal(kept) // it is plain data
	if err := fsync.Replace(u.file, data); err != nil {
		u.log.Warn("can't save the use of a token", "token", user.Name, "error", err)
	}
}

// Last returns when a token was last used, up to an hour too early, or the zero time.
func (u *TokenUses) Last(token identity.User) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.last[useKey(token)]
}
