package migrate

import (
	"fmt"
	"math/rand/v2"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/replica"
)

// signedLog is the lead's new log. It folds each change by today's rules, as the peer will.
type signedLog struct {
	birth   crdt.Birth
	machine crdt.MachineID
	sign    crdt.Signer
	auth    []crdt.ID // the heads of the authorisation log

	changes [][]byte
	state   *crdt.State
}

func newLog(old *cluster, auth *identity.Log) (*signedLog, error) {
	catalog := kinds.Catalog()
	state, err := crdt.NewState(crdt.Config{
		Level: replica.Level(), Owner: catalog.OwnerOf, StepOwner: catalog.StepOwner, SpecOwner: catalog.SpecOwner, Parent: api.OwnerParent,
		Permits: auth.Permits,
	})
	return &signedLog{
		birth:   crdt.Birth{PublicKey: old.publicKey(), Nonce: rand.Uint64()},
		machine: old.self.id, sign: crdt.Ed25519Signer(old.key), auth: auth.Heads(), state: state,
	}, err
}

// write appends a change and returns its ID. It fails unless the change takes effect.
func (l *signedLog) write(c crdt.Change) (crdt.ID, error) {
	actor := l.birth.ActorID()
	c.At = crdt.Place{Machine: l.machine, Actor: actor, Head: crdt.Head{Seq: uint64(len(l.changes)) + 1}}
	c.Auth, c.Nonce, c.Level = l.auth, rand.Uint64(), kinds.Catalog().LevelOf(c.Object.Kind)

	raw := c.Encode()
	if _, err := crdt.DecodeChange(raw); err != nil {
		return crdt.ID{}, err
	}
	id := crdt.ChangeID(actor, raw)
	if applied := l.state.Apply(c, id); applied.Outcome != crdt.Took {
		return crdt.ID{}, fmt.Errorf("a change by %s has no effect today: %s", c.Author, applied.Reason)
	}
	l.changes = append(l.changes, raw)
	return id, nil
}

// commit returns the log as signed batches.
func (l *signedLog) commit() (c crdt.Commit) {
	var head crdt.Head
	for rest := l.changes; len(rest) > 0; {
		n := 0
		for size := 0; n < min(len(rest), crdt.MaxEntries) && size < crdt.MaxBatch/2; n++ {
			size += len(rest[n])
		}

		b := crdt.Batch{Actor: l.birth.ActorID(), First: head.Seq + 1, Prev: head.Hash, Changes: rest[:n]}
		if b.First == 1 {
			b.Birth = &l.birth
		}
		b = crdt.SignBatch(b, l.sign)
		head, rest = b.Head(), rest[n:]
		c.Batches, c.HighWater = append(c.Batches, b), crdt.HighWater{Actor: b.Actor, Head: head}
	}
	return c
}
