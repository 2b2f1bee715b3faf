package record

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Role says what data is good for.
type Role string

// The roles.
const (
	Home    Role = "home"      // pods write to it
	Copy    Role = "copy"      // a consistent state of the past
	Partial Role = "partial"   // it is being received
	Aside   Role = "set aside" // the volume went on without it; only a person deletes it
	// Snapshot is the state before a change. Nothing writes to it, and it expires.
	Snapshot Role = "snapshot"
	// Replica is the other disk of a synchronous volume. It may be behind.
	Replica Role = "sync copy"
	// Empty is how people see a Copy that is blank. No record has this role.
	Empty Role = "empty"
)

// Record describes a machine's data of all volumes that have had one name. The zero value has none.
type Record struct {
	// Claims holds the newest known claim of each volume, by ID.
	Claims map[string]host.Claim
	Data   []*Data
	// Last is the last number that was given to data or to a round.
	Last, Round int64
}

// Data is one directory.
type Data struct {
	Name   string
	Volume string // ID
	Role   Role
	// Claim is that of the home that wrote the data.
	Claim host.Claim
	// Round is the round that brought a copy. For a home, it is the last round of a move, while no pod has
	// used the data since that began.
	Round int64
	// Time is when the data was last current, if that is known.
	Time time.Time
	// Arrived is when the last round of a copy has ended. The copy shows an instant between Time and that.
	Arrived time.Time `json:",omitzero"`
	// Began has the last few times at which the volume was created with this data, or continued from it instead of other data.
	Began []time.Time `json:",omitempty"`
	// Users are the IDs of the pods that may have it mounted.
	Users []string
	// Closed keeps pods from using a home.
	Closed bool
	// Unwanted is for how long the data has been useless. It counts running time, since dates can be wrong.
	Unwanted time.Duration
	// Tag identifies a snapshot. Bytes is the size of its files, or of those of data that has Written.
	Tag   string `json:",omitempty"`
	Bytes int64  `json:",omitempty"`
	// Origin identifies the import that has filled a home, and may fill it again.
	Origin string `json:",omitempty"`
	// Blank means that the data is that of a new volume, before any pod or import.
	Blank bool `json:",omitempty"`
	// Written is when a file of data that was set aside has last changed. It is zero until the files have been looked at.
	Written time.Time `json:",omitzero"`
	// Discarded means that the data is in its last day. Evicted means that no person has asked for that.
	Discarded bool `json:",omitempty"`
	Evicted   bool `json:",omitempty"`
}

// Add adds empty data.
func (r *Record) Add(volume string, role Role) *Data {
	d := &Data{Volume: volume, Role: role}
	for d.Name == "" || r.Named(d.Name) != nil {
		r.Last++
		d.Name = strconv.FormatInt(r.Last, 10)
	}
	r.Data = append(r.Data, d)
	return d
}

func (r *Record) first(match func(*Data) bool) *Data {
	if i := slices.IndexFunc(r.Data, match); i >= 0 {
		return r.Data[i]
	}
	return nil
}

// Named returns the data with a name, or nil.
func (r *Record) Named(name string) *Data {
	return r.first(func(d *Data) bool { return d.Name == name })
}

// Find returns a volume's data in one of the roles, or nil.
func (r *Record) Find(volume string, roles ...Role) *Data {
	return r.first(func(d *Data) bool { return d.Volume == volume && slices.Contains(roles, d.Role) })
}

// Learn records a claim, and returns the newest one. It sets aside data that the claim does not continue.
func (r *Record) Learn(volume string, c host.Claim) host.Claim {
	if c.Compare(r.Claims[volume]) <= 0 {
		return r.Claims[volume]
	}
	if r.Claims == nil {
		r.Claims = map[string]host.Claim{}
	}
	r.Claims[volume] = c
	for _, d := range r.Data {
		replaced := d.Role == Home && d.Claim.Version(volume) != c.Version(volume)
		forked := d.Role == Copy && (d.Claim.Term != c.Term || d.Claim.Generation > c.Generation)
		switch isPaired := d.Role == Replica || (replaced && d.Claim.Sync); {
		case d.Volume != volume:
		case isPaired && d.Claim.Term == c.Term:
			d.Role, d.Blank = Replica, false
		case isPaired || replaced || forked:
			d.Role = Aside
		}
	}
	return c
}

// Hold implements [host.VolumeHome.Hold].
func (r *Record) Hold(v host.Volume, h host.Hold) (host.Claim, error) {
	c, d := r.Learn(v.ID, v.Claim), r.current(v.ID)
	switch {
	case h.From != "" && c.Version(v.ID) == v.Claim.Version(v.ID):
		d = r.Source(v.ID, h.From)
		if h.From == host.FromEmpty {
			d = r.Add(v.ID, Partial)
			d.Blank = c.Machine == ""
		}
		if err := usable(d, h); err != nil {
			return c, err
		}
		c = host.Claim{
			Machine: h.Machine, Fence: c.Fence, Term: c.Term + 1, Generation: max(c.Generation, revived(d, h).Generation) + 1,
			Note: note(v, d, h), Losses: losses(v, d, h), Failovers: failovers(v, h),
		}
	case c.Machine != h.Machine:
		return c, nil
	case d == nil:
		return c, lost("the data of generation %d is not on the disk of %s", c.Generation, h.Machine)
	}
	if c.Round != 0 || c.Leased != (h.Fence != 0) || h.Fence > c.Fence {
		c.Round, c.Leased, c.Fence, c.Change = 0, h.Fence != 0, max(c.Fence, h.Fence), c.Change+1
	}
	if d.Role != Home {
		d.Round, d.Time, d.Tag, d.Bytes = 0, time.Time{}, "", 0
		d.Arrived = time.Time{}
	}
	d.Volume, d.Role, d.Claim, d.Closed, d.Written = v.ID, Home, c, false, time.Time{}
	d.Discarded, d.Evicted = false, false
	return r.Learn(v.ID, c), nil
}

// usable fails unless a volume may continue from some data, which may be nil.
func usable(d *Data, h host.Hold) error {
	if d == nil {
		return lost("%s does not have the data to continue from (%s)", h.Machine, h.From)
	}
	if age := h.Silent.Sub(d.Time); !d.Time.IsZero() && age > h.MaxLoss {
		return lost("the copy on %s is %s old, which is too much to lose without asking", h.Machine, age.Round(time.Minute))
	}
	return nil
}

// CanFailOver fails unless [Record.Hold] would continue from a copy, or has done so. The record need not be stored.
func (r *Record) CanFailOver(v host.Volume, h host.Hold) error {
	if r.Learn(v.ID, v.Claim).Version(v.ID) != v.Claim.Version(v.ID) {
		return nil
	}
	return usable(r.Find(v.ID, Copy), h)
}

// current returns the latest data of a volume if it is here: a home, or the copy that the last round of a move left.
func (r *Record) current(volume string) *Data {
	c := r.Claims[volume]
	if d := r.Find(volume, Copy); d != nil && !c.Sync && c.Round != 0 && d.Round == c.Round && d.Claim.Generation+1 == c.Generation {
		return d
	}
	return r.Find(volume, Home)
}

// Source returns the existing data that a value of [host.Hold.From] denotes, or nil.
func (r *Record) Source(volume, from string) *Data {
	switch from {
	case "", host.FromEmpty:
		return nil
	case host.FromCopy:
		return r.Find(volume, Copy)
	}
	return r.first(func(d *Data) bool {
		return d.From() == from || d.Name == from && d.Role != Partial || host.FromDeleted+d.Volume == from && d == r.current(d.Volume)
	})
}

// revived returns the claim of the deleted volume that a new one continues, or zero.
func revived(d *Data, h host.Hold) host.Claim {
	if h.From != host.FromDeleted+d.Volume {
		return host.Claim{}
	}
	return d.Claim
}

// failovers returns [host.Claim.Failovers] of a new term.
func failovers(v host.Volume, h host.Hold) int64 {
	if h.Silent.IsZero() {
		return 0
	}
	return v.Claim.Failovers + 1
}

// losses returns the losses of a term that begins with some data. Data that a person chooses has those of its own past.
func losses(v host.Volume, d *Data, h host.Hold) host.Losses {
	switch {
	case h.LastCopy:
		return v.Claim.Losses
	case !h.Silent.IsZero():
		return v.Claim.Losses.With(loss(v, d, h))
	case d.Volume == v.ID:
		return d.Claim.Losses
	}
	return revived(d, h).Losses
}

// loss returns the loss of a failover to a copy.
func loss(v host.Volume, d *Data, h host.Hold) host.Loss {
	missing := max(h.Fenced.Sub(d.Time), h.Silent.Sub(d.Time), 0)/time.Second + 1
	return host.Loss{
		Volume: v.ID, Machine: v.Claim.Machine, Term: v.Claim.Term, Generation: v.Claim.Generation,
		Copied: d.Time.Unix(), Seconds: int64(missing),
	}
}

// note tells people how a term began.
func note(v host.Volume, d *Data, h host.Hold) string {
	old, at := v.Claim, d.Time.UTC().Format(time.RFC3339)
	switch {
	case old.Machine == "":
		return ""
	case !h.Silent.IsZero() && h.LastCopy:
		return fmt.Sprintf("failed over from %s to the copy of %s, which has all writes", old.Machine, at)
	case !h.Silent.IsZero():
		const format = "failed over from %s to the copy of %s; up to %d seconds of writes after that are missing"
		return fmt.Sprintf(format, old.Machine, at, loss(v, d, h).Seconds)
	case h.From == host.FromEmpty:
		return "was emptied"
	case d.Claim.Sync && (d.Role == Home || d.Role == Replica):
		return "continues on request from the disk of " + h.Machine + ", without proof that this had all writes"
	case d.Time.IsZero():
		return "was set back on request, to data that had been set aside"
	}
	return "was set back on request, to its data of " + at
}

func lost(format string, args ...any) error {
	return &lifecycle.Error{Code: api.VolumeLost, Message: fmt.Sprintf(format, args...), Wait: true}
}

// ErrNotHeld means that this machine is not the home of the volume's version.
var ErrNotHeld = errors.New("this machine does not hold the volume's latest data")

// ErrInUse means that a pod may still write to the volume.
var ErrInUse = errors.New("a pod still uses the volume")

// Held returns the data that pods may write to.
func (r *Record) Held(version string) (*Data, error) {
	if d := r.first(func(d *Data) bool { return d.Role == Home && !d.Closed && d.Claim.Version(d.Volume) == version }); d != nil {
		return d, nil
	}
	return nil, ErrNotHeld
}

// Use records that a pod uses the volume. That spoils the last round of a move.
func (r *Record) Use(podID, version string) (*Data, error) {
	d, err := r.Held(version)
	if err == nil && !slices.Contains(d.Users, podID) {
		d.Users, d.Round, d.Blank = append(d.Users, podID), 0, false
	}
	return d, err
}

// Release removes the uses that have ended.
func (r *Record) Release(ended func(podID string, d *Data) bool) {
	for _, d := range r.Data {
		d.Users = slices.DeleteFunc(d.Users, func(id string) bool { return ended(id, d) })
	}
}

// Close implements [host.VolumeHome.Close]. live is the volume that has the name in the log, if any. If that has gone
// on without this machine's data, the users don't count: they may be waiting for it.
func (r *Record) Close(volume string, live host.Volume) error {
	r.Learn(live.ID, live.Claim)
	d := r.Find(volume, Home)
	if d == nil {
		return nil
	}
	if len(d.Users) > 0 && (live.ID == volume || live.Claim.Machine == "") {
		const format = "waiting, since %w; if that lasts, `peer status` shows the cause, and `peer volume cancel` ends a request"
		return fmt.Errorf(format, ErrInUse)
	}
	d.Closed = true
	return nil
}

// Exchange gives a home that no pod uses the directory of other data, which has the same files. That gets the home's directory,
// and is set aside if it is kept.
func (r *Record) Exchange(home, other string, isKept bool) error {
	d, o := r.Named(home), r.Named(other)
	if d == nil || o == nil || d.Role != Home || d.Closed {
		return ErrNotHeld
	}
	if len(d.Users) > 0 {
		return ErrInUse
	}
	d.Name, o.Name = o.Name, d.Name
	if isKept {
		o.Volume, o.Role = d.Volume, Aside // without the claim, which stands for the home alone
	}
	return nil
}
