package peer

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/wire"
)

// Verifier checks the signatures of messages from other members, outside the core and in parallel.
// It is safe for concurrent use.
type Verifier struct {
	check crdt.Verifier

	mu       sync.RWMutex // guards the fields below
	keys     map[crdt.ActorID]ed25519.PublicKey
	snapshot *identity.Snapshot
}

// NewVerifier returns a verifier that trusts no machine until the first Update.
func NewVerifier(check crdt.Verifier) *Verifier {
	return &Verifier{check: check, keys: map[crdt.ActorID]ed25519.PublicKey{}}
}

// Update sets the members of the cluster.
func (v *Verifier) Update(s *identity.Snapshot) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.snapshot = s
}

// Snapshot returns the snapshot of the last Update; nil before the first one.
func (v *Verifier) Snapshot() *identity.Snapshot {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.snapshot
}

// Learn records the key of an actor from this peer's own disk.
func (v *Verifier) Learn(b crdt.Batch) {
	if b.Birth != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.keys[b.Actor] = b.Birth.PublicKey
	}
}

// errStranger is the error for a batch of an unknown actor or machine. Anti-entropy sends the batch
// again once the machine's admission has arrived.
var errStranger = errors.New("the actor or its machine is still unknown here")

// Message checks a message and returns its valid part for the core. All replicas drop the same
// invalid parts. The error is that of a dropped part.
func (v *Verifier) Message(m wire.Message) (wire.Message, error) {
	switch m := m.(type) {
	case wire.CompactedLogs:
		return v.compacted(m)
	case wire.AuthRecords:
		return v.records(m)
	}
	push, ok := m.(wire.Push)
	if !ok {
		return m, nil
	}
	read := v.readAll(push.Batches)
	push.Checked, push.Batches = make([]wire.Decoded, 0, len(read)), make([][]byte, 0, len(read))
	var bad error
	for i := range read {
		if in := &read[i]; in.fault != nil {
			bad = in.fault
		} else {
			push.Checked, push.Batches = append(push.Checked, in.Decoded), append(push.Batches, in.Raw)
		}
	}
	return push, bad
}

// compacted checks statements about compacted logs. A removed machine's statement about its own log
// remains valid: if peers refused it by time of arrival, their states would diverge.
func (v *Verifier) compacted(m wire.CompactedLogs) (wire.Message, error) {
	snapshot := v.Snapshot()
	kept := make([][]byte, 0, len(m.Statements))
	var bad error
	for _, raw := range m.Statements {
		st, err := crdt.DecodeCompacted(raw)
		if err == nil {
			err = st.Verify(v.check)
		}
		if err == nil && snapshot == nil {
			err = errStranger
		} else if err == nil {
			if _, ok := snapshot.ByKey(st.PublicKey); !ok {
				err = errStranger
			}
		}
		if err != nil {
			bad = err
			continue
		}
		kept = append(kept, raw)
	}
	m.Statements = kept
	return m, bad
}

// records drops authorisation records that are malformed or forged. The core would need seconds for a
// frame full of them, and do nothing else meanwhile.
func (v *Verifier) records(m wire.AuthRecords) (wire.Message, error) {
	snapshot := v.Snapshot()
	if snapshot == nil {
		return m, nil
	}
	faults := make([]error, len(m.Records))
	share(len(m.Records), func(i int) {
		rec, err := identity.ParseRecord(m.Records[i])
		if err == nil {
			err = snapshot.CheckRecord(rec)
		}
		faults[i] = err
	})
	checked, bad := wire.AuthRecords{Verified: true}, error(nil)
	for i, raw := range m.Records {
		if faults[i] != nil {
			bad = faults[i]
		} else {
			checked.Records = append(checked.Records, raw)
		}
	}
	return checked, bad
}

// judged is a decoded and checked batch, or the reason why it is refused.
type judged struct {
	wire.Decoded
	fault error
}

// readAll decodes and checks batches, in parallel if there are many: a peer that was away receives
// thousands in one stream.
func (v *Verifier) readAll(raw [][]byte) []judged {
	read := make([]judged, len(raw))
	share(len(raw), func(i int) { read[i].Decoded, read[i].fault = wire.DecodeBatch(raw[i]) })
	born := map[crdt.ActorID]ed25519.PublicKey{}
	for i := range read {
		if b := &read[i].Batch; b.Birth != nil && b.Birth.ActorID() == b.Actor {
			born[b.Actor] = b.Birth.PublicKey // the actor's ID derives from its key
		}
	}
	share(len(raw), func(i int) {
		if in := &read[i]; in.fault == nil {
			in.fault = v.verify(in.Batch, born)
		}
	})
	return read
}

// shareFrom is the number of batches that justifies another goroutine.
const shareFrom = 16

// share calls do for each i below n, in parallel if that is worth it.
func share(n int, do func(int)) {
	workers := min(n/shareFrom, runtime.GOMAXPROCS(0))
	if workers < 2 {
		for i := range n {
			do(i)
		}
		return
	}
	var next atomic.Int64
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	all.Wait()
}

// verify checks a batch's signature and records its actor's key.
func (v *Verifier) verify(b crdt.Batch, born map[crdt.ActorID]ed25519.PublicKey) error {
	key, err := v.key(b, born)
	if err != nil {
		return err
	}
	if err := b.Verify(v.check, key); err != nil {
		return fmt.Errorf("batch %d of actor %s: %w", b.First, b.Actor, err)
	}
	v.Learn(b)
	return nil
}

// key returns the actor's key, which may come from an earlier batch of the same message. It checks
// that the actor's machine was admitted at some time.
func (v *Verifier) key(b crdt.Batch, born map[crdt.ActorID]ed25519.PublicKey) (ed25519.PublicKey, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	key := v.keys[b.Actor]
	switch {
	case b.Birth != nil:
		key = b.Birth.PublicKey
	case key == nil:
		key = born[b.Actor]
	}
	if key == nil || v.snapshot == nil {
		return nil, errStranger
	}
	if _, ok := v.snapshot.ByKey(key); !ok {
		return nil, errStranger
	}
	return key, nil
}

// Admitted implements [identity.Trust] with the latest snapshot.
func (v *Verifier) Admitted(pub ed25519.PublicKey) (identity.Machine, bool) {
	return v.Snapshot().Admitted(pub)
}
