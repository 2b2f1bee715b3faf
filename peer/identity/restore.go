package identity

import (
	"crypto/ed25519"
	"io"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// Successor is a new machine that replaces all members of a cluster that is restored from a backup.
type Successor struct {
	Key  ed25519.PrivateKey
	Name string
	// Token identifies its seat among the voters.
	Token uint64
	// Cuts holds the heads of the old members' logs, up to which their entries stay valid.
	Cuts map[crdt.MachineID]crdt.Heads
}

// restoredReason marks the removals and the suspensions of a restore. It is stored in logs, so it must not change.
const restoredReason = "the cluster was restored from a backup"

// Successors returns the first machine of each restore that this cluster has been through, sorted. A restored cluster
// has the ID and the objects of the original, which may still run. Only this list tells the two apart.
func (s *Snapshot) Successors() []crdt.MachineID {
	var list []crdt.MachineID
	for _, m := range s.machines {
		if m.Removed && m.Reason == restoredReason && m.Remover != m.ID { // a member can remove itself with any reason
			list = append(list, m.Remover)
		}
	}
	slices.SortFunc(list, crdt.MachineID.Compare)

	return slices.Compact(list)
}

// Restore makes a successor the only member and the only voter. sponsor is the key of an old manager. It admits the
// successor, and loses its authority like the others. All users and tokens are suspended, since the backup lacks later removals.
func (l *Log) Restore(sponsor ed25519.PrivateKey, s Successor, now time.Time, rnd io.Reader) error {
	if m, _ := l.Snapshot().ByKey(publicOf(sponsor)); m.Member {
		return api.Errorf(api.Unauthorized, "the backup was made on %s, which is a member; restore one that a manager has made", m.Name)
	}

	old, clock := l.Snapshot().Members(), ClockAt(now)
	token, err := NewKey(rnd)
	if err != nil {
		return err
	}
	grant, err := l.issue(sponsor, clock, Grant{TokenKey: publicOf(token), Sponsor: IDOf(publicOf(sponsor)), ExpiresUnixMillis: uint64(now.UnixMilli())})
	if err != nil {
		return err
	}
	admit := Admit{PublicKey: publicOf(s.Key), Name: s.Name, Grant: grant.id}
	admit.Proof = ed25519.Sign(token, proofContent(l.id, admit.PublicKey, admit.Name, admit.Binding))
	if _, err := l.issue(sponsor, clock, admit); err != nil {
		return err
	}
	for _, m := range old {
		if _, err := l.RemoveMachine(s.Key, clock, Remove{Machine: m.ID, Reason: restoredReason, Cut: s.Cuts[m.ID]}); err != nil {
			return err
		}
	}
	if err := l.suspendUsers(s.Key, clock); err != nil {
		return err
	}
	return l.ResetVoters(s.Key, clock, s.Token)
}

// suspendUsers takes the keys of all users. The records have restoredReason as their author, which no user can have as a name.
func (l *Log) suspendUsers(key ed25519.PrivateKey, clock uint64) error {
	users := l.Snapshot().Users()
	if users == nil {
		return nil
	}

	for _, user := range users.List() {
		for keys := range slices.Chunk(user.Keys, maxUserKeys) {
			if _, err := l.ChangeUser(key, clock, UserChange{Name: user.Name, By: restoredReason, DropKeys: keys}); err != nil {
				return err
			}
		}
	}
	return nil
}

// waitingAfter returns the suspended keys of a user after a change.
func waitingAfter(waiting []string, c UserChange) []string {
	if c.By == restoredReason {
		return append(waiting, c.DropKeys...)
	}
	return slices.DeleteFunc(waiting, func(key string) bool { return slices.Contains(c.AddKeys, key) || slices.Contains(c.DropKeys, key) })
}
