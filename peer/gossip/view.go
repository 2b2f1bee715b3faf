package gossip

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"starling.dev/starling/crdt"
)

// ViewSize is the number of connections that a machine of a large cluster keeps open by
// itself. Other machines may open as many again.
const ViewSize = 12

// ringReach is the number of neighbours on each side in a view. The cluster stays connected
// unless 2*ringReach machines in a row fail at once.
const ringReach = 2

// View chooses the machines to stay connected to, for [Transport.SetPeers]. In a small
// cluster it returns all live members. In a large one it returns the neighbours on the ring
// of IDs, and others by rendezvous hashing of the pair, which makes most choices mutual.
// The turn is a number that grows with time and is the same on all machines. A new turn
// changes the hashed choices, but not the neighbours.
func View(self crdt.MachineID, members []Member, size int, turn uint64) []crdt.MachineID {
	var others []crdt.MachineID
	for _, m := range members {
		if m.Alive && m.ID != self {
			others = append(others, m.ID)
		}
	}
	slices.SortFunc(others, crdt.MachineID.Compare)
	if len(others) <= max(size, 2*ringReach) {
		return others
	}
	after, _ := slices.BinarySearchFunc(others, self, crdt.MachineID.Compare)
	view := make([]crdt.MachineID, 0, size)
	taken := map[crdt.MachineID]bool{}
	for step := -ringReach; step < ringReach; step++ {
		id := others[(after+step+len(others))%len(others)]
		taken[id] = true
		view = append(view, id)
	}
	others = slices.DeleteFunc(others, func(id crdt.MachineID) bool { return taken[id] })
	score := make(map[crdt.MachineID][32]byte, len(others))
	for _, id := range others {
		score[id] = pairScore(self, id, turn)
	}
	slices.SortFunc(others, func(a, b crdt.MachineID) int {
		x, y := score[a], score[b]
		return bytes.Compare(x[:], y[:])
	})
	view = append(view, others[:max(0, size-len(view))]...)
	slices.SortFunc(view, crdt.MachineID.Compare)
	return view
}

func pairScore(a, b crdt.MachineID, turn uint64) [32]byte {
	if a.Compare(b) > 0 {
		a, b = b, a
	}
	in := append(a[:], b[:]...)
	return sha256.Sum256(binary.BigEndian.AppendUint64(in, turn))
}
