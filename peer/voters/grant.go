package voters

import (
	"bytes"
	"encoding/binary"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// maxLease bounds the duration that other machines may give their leases.
const maxLease = 4 * LeaseLength

// grant is the value of a lease's register.
type grant struct {
	Holder  crdt.MachineID // zero if the lease is free
	Fence   uint64         // fencing number; grows with each holder
	Renewal uint64         // grows with each renewal
	Length  time.Duration
	// BootID is the holder's [Config.BootID]. Version 0.1.0 neither writes nor reads it.
	BootID uint64
	// Tenure is [host.Lease.Tenure]. It needs a BootID. Versions before 0.4.0 neither write nor read it.
	Tenure uint64
}

// usable returns for how long the holder may use the lease, from before its request.
func (g grant) usable() time.Duration { return g.Length - g.Length/10 }

// reserved returns for how long no other machine may take the lease, from after the request.
func (g grant) reserved() time.Duration { return g.Length + g.Length/10 }

func (g grant) encode() []byte {
	b := binary.AppendUvarint(bytes.Clone(g.Holder[:]), g.Fence)
	b = binary.AppendUvarint(binary.AppendUvarint(b, g.Renewal), uint64(g.Length))
	if g.BootID != 0 {
		b = binary.AppendUvarint(binary.AppendUvarint(b, g.BootID), g.Tenure)
	}
	return b
}

func decodeGrant(raw []byte) (grant, error) {
	if len(raw) == 0 {
		return grant{}, nil
	}
	r := &wire.Reader{Rest: raw}
	g := grant{Holder: r.Machine(), Fence: r.Uvarint(), Renewal: r.Uvarint(), Length: time.Duration(min(r.Uvarint(), uint64(maxLease)))}
	if len(r.Rest) > 0 {
		g.BootID = r.Uvarint()
	}
	if len(r.Rest) > 0 {
		g.Tenure = r.Uvarint()
	}
	return g, r.Err
}
