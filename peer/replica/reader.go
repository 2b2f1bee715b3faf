package replica

import (
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// Reader answers questions about a replica, and takes care of its checkpoint. Call it between turns.
type Reader struct{ c *Replica }

// Incarnations returns every incarnation of a name, for its history.
func (r Reader) Incarnations(key api.Key) []*crdt.Object {
	return r.c.journal.state.Incarnations(crdt.Ref(key))
}

// Refused returns the entry from which on an actor is refused because it signed two histories.
func (r Reader) Refused(actor crdt.ActorID) (from uint64, refused bool) {
	return r.c.journal.log.Refused(actor)
}

// Birth returns the birth of an actor, with which its log begins.
func (r Reader) Birth(actor crdt.ActorID) (crdt.Birth, bool) { return r.c.journal.log.Birth(actor) }

// StateHash returns the hash of the replicated state. Peers with equal heads and equal
// compaction have equal hashes.
func (r Reader) StateHash() crdt.ID { return r.c.journal.state.Hash() }

// Heads returns the version vector of this peer's log.
func (r Reader) Heads() crdt.Heads { return r.c.journal.log.Heads() }

// Digest returns the hashes of everything that this peer holds. It begins an anti-entropy exchange.
func (r Reader) Digest() wire.Digest {
	return wire.Digest{Heads: r.c.journal.log.Digest(), Auth: r.c.turn.Trust.Root, Compacted: r.c.compaction.ignored()}
}

// Synced reports whether another member has confirmed, since the start, that this peer's state is
// complete. It is always true if there is no other member.
func (r Reader) Synced() bool { return len(r.c.turn.Trust.List) <= 1 || len(r.c.spread.synced) > 0 }

// managerPatience is how long after its start a peer expects that another manager may still turn out to be alive.
const managerPatience = 10 * time.Second

// SyncedWithManager is like Synced, but the word of a machine with the rank member counts only if no other manager is alive.
func (r Reader) SyncedWithManager() bool {
	t, isEarly := r.c.turn, r.c.turn.Now.Sub(r.c.compaction.begun) < managerPatience
	awaited := false
	for _, m := range t.Trust.Managers {
		if r.c.spread.synced[m.ID] {
			return true
		}
		awaited = awaited || (m.ID != t.Self.ID && (isEarly || t.Members.Alive(m.ID)))
	}
	return !awaited && r.Synced()
}

// SyncedWithMost is like SyncedWithManager, but also asks for a majority of the members, this one included.
func (r Reader) SyncedWithMost() bool {
	trust := r.c.turn.Trust
	return len(r.c.spread.synced) >= len(trust.List)/2 && (!trust.Known.HasRanks() || r.SyncedWithManager())
}

// Count adds counters for tests and diagnosis to figures.
func (r Reader) Count(figures map[string]int64) {
	j, k := r.c.journal, r.c.compaction
	figures["actors"], figures["entries"], figures["unreadable"] = int64(len(j.log.Heads())), int64(j.log.Entries()), int64(j.unreadable)
	figures["compacted"], figures["collected"] = int64(k.stubs()), int64(len(k.collected))
}

// PartOfLog reports whether a key of the private key space is needed to read the log, on any machine.
func PartOfLog(key string) bool {
	return strings.HasPrefix(key, forkPrefix) || strings.HasPrefix(key, compactPrefix) || strings.HasPrefix(key, collectedPrefix)
}
