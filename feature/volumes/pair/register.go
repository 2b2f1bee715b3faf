package pair

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"starling.dev/starling/kinds/host"
)

// Register is the voters' record of a volume's disks. The zero value names none.
type Register struct {
	// Term and Generation are those of the claim with which the home began.
	Term, Generation int64
	// Version grows with each swap. So a swap also rules out all earlier ones that have timed out.
	Version uint64
	Home    Member
	// Partner is the only disk that the home may connect to. With InSync, it has every acknowledged write while it is proven.
	Partner Member `json:",omitzero"`
	InSync  bool   `json:",omitzero"`
	// HomeFailed means that the home's disk has failed beside a partner in sync, which may have gone on alone.
	HomeFailed bool `json:",omitzero"`
	// Untracked means that one of the two disks has failed, so they may differ in blocks of which DRBD knows nothing.
	Untracked bool `json:",omitzero"`
	// Former is the only disk that can catch up by its changed blocks, since DRBD tracks those of one. It is zero beside a partner.
	Former Member `json:",omitzero"`

	stored []byte // as the voters have it, with the fields of later releases
}

// Member identifies a disk at some time.
type Member struct {
	Machine string
	// Disk is a token that lasts as long as DRBD's metadata, and Attachment one that changes when the disk may have missed a write.
	Disk, Attachment string
	// Stamp is a counter that the disk stores before the register does. A disk with a lower one was restored from an older copy.
	Stamp uint64
}

// is reports whether m is the recorded disk.
func (m Member) is(recorded Member) bool {
	return m.Disk != "" && m.Machine == recorded.Machine && m.Disk == recorded.Disk && m.Stamp >= recorded.Stamp
}

// continues reports whether m is the recorded disk, and has stayed attached.
func (m Member) continues(recorded Member) bool {
	return m.is(recorded) && m.Attachment == recorded.Attachment
}

// proves reports whether a disk has every acknowledged write.
func (r Register) proves(m Member, s Status) bool {
	return s.sound() && (m.continues(r.Home) || (r.InSync && m.continues(r.Partner)))
}

func (r Register) isEmpty() bool { return r.Home.Disk == "" }

func (r Register) hasPartner() bool { return r.Partner.Disk != "" }

// precedes reports whether the register is about older data than a claim.
func (r Register) precedes(c host.Claim) bool {
	return cmp.Or(cmp.Compare(r.Term, c.Term), cmp.Compare(r.Generation, c.Generation)) < 0
}

// alone returns the register in which this disk is the home, without a partner.
//
// If DRBD has gone on without a disk that was in sync and did not disconnect, that may have failed, and lack blocks that it had
// confirmed.
func (k disk) alone(r Register, m Member, s Status) Register {
	uuids, err := k.UUIDs()
	switch {
	case r.Untracked, r.InSync && s.Other != Outdated && (err != nil || uuids.Base != 0):
		r.Former = Member{}
	case m.Disk != r.Home.Disk:
		r.Former = r.Home
	case r.hasPartner():
		r.Former = r.Partner
	}
	r.Home, r.Partner, r.InSync, r.HomeFailed, r.Untracked = m, Member{}, false, false, false
	return r
}

// noteFailure notes that a machine's disk has failed, and reports whether that has changed the register.
func (r *Register) noteFailure(machine string, wasPrimary bool) bool {
	isHome := machine == r.Home.Machine
	if !isHome && machine != r.Partner.Machine && machine != r.Former.Machine {
		return false
	}

	old := *r
	r.Former, r.Untracked = Member{}, r.hasPartner()
	r.HomeFailed = r.HomeFailed || (isHome && wasPrimary && r.InSync)
	return r.Former != old.Former || r.Untracked != old.Untracked || r.HomeFailed != old.HomeFailed
}

// read returns the register of a volume.
func (n *Node) read(ctx context.Context, volume string) (Register, error) {
	stored, err := n.Swap(ctx, volume, nil, nil)
	if err != nil || len(stored) == 0 {
		return Register{}, err
	}

	r := Register{stored: stored}
	if err := json.Unmarshal(stored, &r); err != nil {
		return Register{}, fmt.Errorf("read the voters' record of its disks: %w", err)
	}
	return r, nil
}

var errChanged = errors.New("the voters' record of its disks has changed meanwhile")

// write stores a register that was read and then edited, unless another swap came between. After an error, it may still take effect.
func (n *Node) write(ctx context.Context, volume string, r Register) (Register, error) {
	r.Version++
	next, _ := json.Marshal(r) // it is plain data
	stored, err := n.Swap(ctx, volume, r.stored, next)
	if err != nil {
		return Register{}, err
	}
	if !bytes.Equal(stored, next) {
		return Register{}, errChanged
	}

	r.stored = stored
	return r, nil
}
