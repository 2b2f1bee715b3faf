package volumes

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// A home that is a member may lie in its rounds. This file limits the space that they can take. A refusal removes no data.

// sizeFor returns the size of the copy that a round needs, or 0 if the volume has none. The data may exceed a size that was
// lowered. A member's word for that counts only as far as an image on this machine already has the room.
func (n *volumeDir) sizeFor(round round) int64 {
	v := round.Volume
	if v.Size == 0 {
		return 0
	}
	if !round.untrusted {
		return max(v.Size, round.Used)
	}

	size := v.Size
	r, _ := n.read() // the update that follows reports the error
	for _, d := range r.Data {
		if d.Volume == v.ID {
			size = max(size, min(round.Used, sizeOfImage(n.disk(d).length("image"))))
		}
	}
	return size
}

// spaceCheck returns the check for the space of one round. If the disk can spare nothing already, the journal may take half of the
// space that should stay free, so that the copy can still shrink.
func (k disk) spaceCheck() func(lasting, journal int64) error {
	isFull := k.spare() == 0
	return func(lasting, journal int64) error {
		if total, free := space(string(k)); isFull && journal <= free-spared(total)/2 {
			return k.room(lasting)
		}
		return k.room(lasting + journal)
	}
}

// maxAside is the number of a member's copies that may be set aside before it gets no new one. Only a person deletes them, and
// a member can cause one with each round, by repeating its number or by claiming a new term.
const maxAside = 5

// checkAside fails if the home of a volume has left too many copies here. The code makes the volume try another machine.
func checkAside(r *record.Record, v host.Volume) error {
	count := 0
	for _, d := range r.Data {
		if d.Volume == v.ID && d.Role == record.Aside && !d.Discarded && d.Claim.Machine == v.Claim.Machine {
			count++
		}
	}
	if count < maxAside {
		return nil
	}
	const format = "%d copies from the member %s are set aside there; see `peer volume ls`, and free them with `peer volume discard`"
	return &lifecycle.Error{Code: api.DiskFull, Message: fmt.Sprintf(format, count, v.Claim.Machine)}
}
