package record

import "starling.dev/starling/kinds/host"

// The two disks of a synchronous volume change their roles without a round. The voters decide which of them may be the home.

// Paired returns this machine's disk of a synchronous volume, or nil.
func (r *Record) Paired(volume string) *Data {
	return r.first(func(d *Data) bool { return d.Volume == volume && d.Claim.Sync && (d.Role == Home || d.Role == Replica) })
}

// Follow returns the data that may become the synchronous copy of a volume. It adds that if needed.
func (r *Record) Follow(v host.Volume) (*Data, error) {
	if r.Learn(v.ID, v.Claim).Version(v.ID) != v.Claim.Version(v.ID) || r.Find(v.ID, Home) != nil {
		return nil, errOutdated
	}
	d := r.Paired(v.ID)
	if d == nil {
		d = r.Add(v.ID, Replica)
	}
	d.Claim, d.Unwanted = v.Claim, 0
	return d, nil
}

// Pass records a claim that the voters have allowed, and returns the newest one. If that names this machine, its disk is the home.
func (r *Record) Pass(v host.Volume, next host.Claim, h host.Hold) (host.Claim, error) {
	if next.Machine != h.Machine {
		next.Fence = max(next.Fence, h.Fence)
		return r.Learn(v.ID, next), nil
	}

	c := r.Learn(v.ID, next)
	d := r.Paired(v.ID)
	if d == nil || c.Version(v.ID) != next.Version(v.ID) {
		return c, ErrNotHeld
	}
	d.Role, d.Claim, h.From = Home, c, ""
	return r.Hold(v, h)
}

// Renew gives the home of a volume a newer claim, and opens it.
func (r *Record) Renew(volume string, raise func(*host.Claim)) (host.Claim, error) {
	d, c := r.Find(volume, Home), r.Claims[volume]
	if d == nil {
		return c, ErrNotHeld
	}
	raise(&c)
	if old := r.Find(volume, Replica); old != nil { // from before sync was turned off; a machine has one disk of a pair
		old.Role, old.Volume = Partial, ""
	}
	d.Claim, d.Closed = c, false
	return r.Learn(volume, c), nil
}
