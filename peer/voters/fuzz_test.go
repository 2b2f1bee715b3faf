package voters

import (
	"bytes"
	"testing"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// FuzzDecodeProposal decodes the value of the voters' register, as any voter may send it.
func FuzzDecodeProposal(f *testing.F) {
	set := identity.VoterSet{Epoch: 3, Seats: []identity.Seat{{Machine: crdt.MachineID{1}, Token: 9}, {Machine: crdt.MachineID{2}, Token: 1 << 40}}}
	f.Add(proposal{set, []byte{7}}.encode())
	f.Fuzz(func(t *testing.T, raw []byte) {
		p, err := decodeProposal(raw)
		if err != nil {
			return
		}
		once := p.encode()
		again, err := decodeProposal(once)
		if err != nil || !bytes.Equal(again.encode(), once) {
			t.Fatalf("%x reads as %+v, and then as %+v (%v)", raw, p, again, err)
		}
	})
}

// FuzzDecodeGrant decodes the value of a lease's register.
func FuzzDecodeGrant(f *testing.F) {
	f.Add(grant{Holder: crdt.MachineID{1}, Fence: 2, Renewal: 3, Length: 4}.encode())
	f.Fuzz(func(t *testing.T, raw []byte) {
		g, err := decodeGrant(raw)
		if err != nil {
			return
		}
		if again, err := decodeGrant(g.encode()); err != nil || again != g {
			t.Fatalf("%x reads as %+v, and then as %+v (%v)", raw, g, again, err)
		}
	})
}
