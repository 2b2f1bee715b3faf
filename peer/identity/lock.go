package identity

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// ErrRivalLock means that a record would turn users on a second time. A log keeps only its first [Lock].
var ErrRivalLock = errors.New("the cluster has users already")

// noLock is the position of the Lock in a log that has none.
const noLock = -1

// Lock turns users on, and retires the root key: its records outside the Lock's past have no effect.
//
// A Lock is the one exception to the law of the log. The first one that a log attaches is final, and the log refuses any other. An
// order among rivals would let the old root key, or a former machine, backdate one that wins. So the caller must ensure that only one
// machine issues it.
type Lock struct {
	// Recovery is the root key of all records that have the Lock in their past. It is also the key of the token [RecoveryUser].
	Recovery ed25519.PublicKey
	// Level is the feature level that all machines had reported. The log only records it.
	Level uint64
	// Admin creates the first user.
	Admin UserChange
}

func (Lock) kind() Kind { return KindLock }

func (b Lock) encode(e *encoder) {
	e.fixed(b.Recovery)
	e.uint(b.Level)
	b.Admin.encode(e)
}

func (d *decoder) lock() Lock {
	const maxLevel = 1 << 16
	return Lock{Recovery: d.key(), Level: d.uint(maxLevel), Admin: d.userChange()}
}

// Lock turns users on, in the name of a machine.
func (l *Log) Lock(key ed25519.PrivateKey, clock uint64, b Lock) (Record, error) {
	if l.lock != noLock {
		return Record{}, api.Errorf(api.AlreadyExists, "%w", ErrRivalLock)
	}
	return l.issue(key, clock, b)
}

// admitLock refuses a second Lock, and one that is not valid in its own past. An attached Lock is therefore always valid.
func (l *Log) admitLock(nd *node, b Lock) error {
	if l.lock != noLock {
		return fmt.Errorf("%w: record %s", ErrRivalLock, nd.rec.id)
	}
	return judgeLock(l, len(l.nodes), nd, b)
}

// judgeLock refuses the Lock at a position if it is not valid in its own past, given the demotions that the log has.
func judgeLock(l *Log, i int, nd *node, b Lock) error {
	// The root's cuts outside the past must not count, since the Lock retires them.
	own := newJudge(l.genesis, retireRoot(l.nodes, nd.past))
	if why := own.view(nd.past).refuseLock(i, nd, b); why != "" {
		return fmt.Errorf("%w: lock record %s: %s", ErrNonMember, nd.rec.id, why)
	}
	return nil
}

func (v *view) refuseLock(i int, nd *node, b Lock) string {
	recovery := IDOf(b.Recovery)
	if v.genesis.isRoot(recovery) || slices.ContainsFunc(v.admits[recovery], nd.past.has) {
		return "its recovery key is already in use"
	}
	return cmp.Or(v.refuseSigner(nd.issuer, nd.past), v.refuseRank(i, nd))
}

// retireRoot returns a copy of the nodes in which the root's records outside a past have lost their rank. Snapshots share the originals.
func retireRoot(nodes []*node, kept past) []*node {
	nodes = slices.Clone(nodes)
	for i, nd := range nodes {
		if nd.root && !kept.has(i) {
			retired := *nd
			retired.root = false
			nodes[i] = &retired
		}
	}
	return nodes
}

// rootAfter returns the root key of records with the given past.
func (l *Log) rootAfter(before past) crdt.MachineID {
	if l.lock == noLock || !before.has(l.lock) {
		return IDOf(l.genesis.Root)
	}
	return IDOf(l.nodes[l.lock].rec.Body.(Lock).Recovery)
}

// isRoot reports whether a key is a root key of the records with the given past, or was one before.
func (j *judge) isRoot(id crdt.MachineID, before past) bool {
	if j.genesis.isRoot(id) {
		return true
	}
	return j.lock != noLock && before.has(j.lock) && IDOf(j.nodes[j.lock].rec.Body.(Lock).Recovery) == id
}
