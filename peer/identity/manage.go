package identity

import (
	"crypto/ed25519"
	"fmt"
	"io"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// The methods in this file issue records in the name of a key: they sign them, add them to the log
// and return them. The caller must persist them before any leaves the machine. A record that would
// not be valid is refused with api.Unauthorized, and the log stays unchanged.

// MaxTokenLife bounds how long a token may be valid.
const MaxTokenLife = 30 * 24 * time.Hour

// ClockAt returns a time as records hold it: Unix milliseconds << 16.
func ClockAt(t time.Time) uint64 { return uint64(min(max(t.UnixMilli(), 0), maxMillis)) << 16 }

// issue signs and adds a record, if it is valid on top of this log.
func (l *Log) issue(key ed25519.PrivateKey, clock uint64, body Body) (Record, error) {
	rec, err := signPermitted(l, key, clock, body)
	if err != nil {
		return Record{}, err
	}
	if _, err := l.Add(rec.raw); err != nil {
		return Record{}, fmt.Errorf("add own %s record: %w", rec.Kind, err)
	}
	return rec, nil
}

// signPermitted signs a record without adding it. It fails if the record would be invalid.
func signPermitted(l *Log, key ed25519.PrivateKey, clock uint64, body Body) (Record, error) {
	rec, err := l.Sign(key, clock, body)
	if err != nil {
		return Record{}, err
	}
	if why := l.Snapshot().judge.preview(l.place(rec)); why != "" {
		return Record{}, api.Errorf(api.Unauthorized, "this %s is not permitted: %s", rec.Kind, why)
	}
	return rec, nil
}

// Invitation configures a token.
type Invitation struct {
	// Sponsor is the member that will redeem the token. Required.
	Sponsor crdt.MachineID
	// Addresses are where the sponsor can be reached, "host:port", the best first. The token holds
	// as many as it has room for. Required.
	Addresses []string
	// Now is the inviting peer's time, and Life how long the token is valid. Required.
	Now  time.Time
	Life time.Duration
	Note string
	// Member gives the newcomer the rank member.
	Member bool
}

// Invite grants one admission and returns the token for it. The log holds only the grant, so the
// result is the only copy of the token.
func (l *Log) Invite(key ed25519.PrivateKey, in Invitation, rnd io.Reader) (Token, Record, error) {
	if m, ok := l.Snapshot().ByID(in.Sponsor); !ok || m.Removed {
		return Token{}, Record{}, api.Errorf(api.NotFound, "invite: the sponsor %s is not a member of this cluster", in.Sponsor)
	}
	if in.Life <= 0 || in.Life > MaxTokenLife {
		return Token{}, Record{}, api.Errorf(api.Invalid, "invite: a token is valid for at most %v, not %v", MaxTokenLife, in.Life)
	}
	token, err := NewToken(l.id, in.Addresses[:min(len(in.Addresses), maxTokenAddress)], rnd)
	if err != nil {
		return Token{}, Record{}, fmt.Errorf("invite: %w", err)
	}
	grant, err := l.issue(key, ClockAt(in.Now), Grant{
		TokenKey:          publicOf(token.Key()),
		Sponsor:           in.Sponsor,
		ExpiresUnixMillis: uint64(in.Now.Add(in.Life).UnixMilli()),
		Note:              in.Note,
		Member:            in.Member,
	})
	if err != nil {
		return Token{}, Record{}, fmt.Errorf("invite: %w", err)
	}
	if l.lock != noLock || l.Snapshot().HasRanks() { // older programs can't read such a token, and can't join such a cluster
		copy(token.Anchor[:], grant.id[:])
	}
	return token, grant, nil
}

// RemoveMachine revokes a member's authority. The voters replace its seat themselves. A machine
// that leaves removes itself.
func (l *Log) RemoveMachine(key ed25519.PrivateKey, clock uint64, r Remove) ([]Record, error) {
	m, ok := l.Snapshot().ByID(r.Machine)
	if !ok {
		return nil, api.Errorf(api.NotFound, "remove machine %s: the machine does not exist", r.Machine)
	}
	if m.Removed {
		return nil, api.Errorf(api.MachineRemoved, "remove machine %s: it was already removed", m.Name)
	}
	if fault := l.Snapshot().RefuseLastManager(m.ID); fault != nil {
		return nil, fault
	}
	rec, err := l.issue(key, clock, r)
	if err != nil {
		return nil, fmt.Errorf("remove machine %s: %w", m.Name, err)
	}
	return []Record{rec}, nil
}
