package replica

import (
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// Two peers compare their logs in three steps: digests of everything ([wire.Digest]), then
// hashes by bucket of actors ([wire.Sums]), then the contents of the buckets that differ
// ([wire.Vector], [wire.CompactedOffer]), in messages of a bounded size. The cost depends on the
// difference, not on the number of actors.

// inPages passes the keys of a map that belong to some buckets to send, in sorted pages. The last
// page may be empty.
func inPages[K comparable, V any](all map[K]V, actor func(K) crdt.ActorID, compare func(a, b K) int, buckets []byte, send func(page []K, last bool)) {
	var in [crdt.Buckets]bool
	for _, b := range buckets {
		if b < crdt.Buckets {
			in[b] = true
		}
	}
	var keys []K
	for k := range all {
		if in[crdt.Bucket(actor(k))] {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, compare)
	for len(keys) > wire.MaxPage {
		send(keys[:wire.MaxPage], false)
		keys = keys[wire.MaxPage:]
	}
	send(keys, true)
}

// receiveSums continues with the buckets that differ.
func (c *Replica) receiveSums(from crdt.MachineID, m wire.Sums) {
	if m.Heads != nil {
		c.spread.differ(from, m.Heads)
	}
	if m.Compacted != nil {
		if buckets := c.compaction.sums.Differ(m.Compacted); len(buckets) > 0 {
			c.compaction.offer(from, buckets, buckets)
		}
	}
}
