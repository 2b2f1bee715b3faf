package identity

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"maps"
	"slices"

	"starling.dev/starling/crdt"
)

// maxMissing bounds the result of Missing, in bytes.
const maxMissing = 1 << 20

// Heads returns the records that no other record names as a parent, ascending. They identify the
// whole log.
func (l *Log) Heads() []crdt.ID {
	return slices.SortedFunc(maps.Keys(l.heads), crdt.ID.Compare)
}

// Seen returns the heads that a machine names in the changes that it signs (crdt.Change.Auth): all
// of them, up to the number that a change may name.
func (l *Log) Seen(signer crdt.MachineID) []crdt.ID { return l.pick(signer, crdt.MaxParents) }

// SomeHeads returns at most limit heads, ascending. It prefers those that cover the records of managers.
func SomeHeads(l *Log, limit int) []crdt.ID { return l.pick(crdt.MachineID{}, limit) }

// pick returns at most limit heads, ascending. Many heads only come from partitions of the cluster, or from an attack. It then prefers
// those that cover the records of managers and roots, so that a member can't crowd these out. Next it prefers those that have the
// issuer's admission in their past, since nothing is valid without it.
func (l *Log) pick(issuer crdt.MachineID, limit int) []crdt.ID {
	heads := l.Heads()
	if len(heads) <= limit {
		return heads
	}

	needed := headsOfManagers(l, heads)
	weights := map[crdt.ID]int{}
	for _, h := range heads {
		if needed[h] {
			weights[h] += 2
		}
		if slices.ContainsFunc(l.admits[issuer], func(a int) bool { return covers(l, h, a) }) {
			weights[h]++
		}
	}

	slices.SortStableFunc(heads, func(a, b crdt.ID) int { return cmp.Compare(weights[b], weights[a]) })
	heads = heads[:limit]
	slices.SortFunc(heads, crdt.ID.Compare)
	return heads
}

// covers reports whether a record is the one at a position, or has it in its past.
func covers(l *Log, id crdt.ID, at int) bool {
	i := l.index[id]
	return i == at || l.nodes[i].past.has(at)
}

// headsOfManagers returns heads that together cover all records of managers and roots.
func headsOfManagers(l *Log, heads []crdt.ID) map[crdt.ID]bool {
	v, chosen := l.Snapshot().judge, map[crdt.ID]bool{}
	var covered past
	for i, nd := range slices.Backward(l.nodes) {
		if covered.has(i) || !byManager(v, i, nd) {
			continue
		}
		h := heads[slices.IndexFunc(heads, func(h crdt.ID) bool { return covers(l, h, i) })]
		chosen[h] = true
		covered = union([]past{covered, l.nodes[l.index[h]].past}, []int{l.index[h]})
	}
	return chosen
}

// Digest returns a hash that is equal for two logs exactly if they hold the same records.
func (l *Log) Digest() crdt.ID { return digest(l.id, l.Heads()) }

func digest(cluster ClusterID, heads []crdt.ID) crdt.ID {
	e := &encoder{}
	e.fixed(cluster[:])
	for _, h := range heads {
		e.fixed(h[:])
	}
	return sha256.Sum256(e.buf)
}

// Offer returns what [Log.Missing] of another log needs: the heads, and the records 1, 2, 4 and so on
// before the last one. If the other log lacks the heads, these show where the two differ.
func (l *Log) Offer() []crdt.ID {
	offer := l.Heads()
	for back := 1; back < len(l.nodes); back *= 2 {
		offer = append(offer, l.nodes[len(l.nodes)-1-back].rec.id)
	}
	return offer
}

// Missing returns the records that a log with the given offer lacks, parents before children: at
// most limit records and about a megabyte. It skips unknown records, since the other log is ahead there.
// A peer that received only a part asks again with its new offer.
func (l *Log) Missing(offer []crdt.ID, limit int) [][]byte {
	var pasts []past
	var points []int
	for _, id := range offer {
		if i, ok := l.index[id]; ok {
			pasts = append(pasts, l.nodes[i].past)
			points = append(points, i)
		}
	}
	theirs := union(pasts, points)
	var out [][]byte
	size := 0
	for i, nd := range l.nodes {
		if theirs.has(i) {
			continue
		}
		size += len(nd.rec.raw)
		if len(out) == limit || size > maxMissing && len(out) > 0 {
			break
		}
		out = append(out, nd.rec.raw)
	}
	return out
}

// Sign makes a record on top of the log's heads, without adding it. clock is the issuer's clock
// (see [ClockAt]). The log orders the record after its parents, whatever the clock shows.
func (l *Log) Sign(key ed25519.PrivateKey, clock uint64, body Body) (Record, error) {
	return SignRecord(l.id, key, l.pick(IDOf(publicOf(key)), MaxParents), clock, body)
}
