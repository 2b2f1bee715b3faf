package volumetest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// Content stands for the files of a directory.
type Content struct {
	// History is shared by all copies. Writes is how many of its writes this one has.
	History *History
	Writes  int
	// Torn means that it was read while it changed.
	Torn bool
}

// History is a sequence of writes. A new one begins when a volume continues from other data than its latest.
type History struct {
	Volume string // ID
	Writes int
	Leased bool
}

// Write simulates a write. It returns false if the content lacks earlier ones.
func (c *Content) Write() bool {
	if c == nil || c.Torn || c.Writes != c.History.Writes {
		return false
	}
	c.Writes++
	c.History.Writes++
	return true
}

// Disk implements host.Volumes. The zero value is an empty disk that reaches no other one.
type Disk struct {
	// Reach returns the disk of a machine, or nil if that is unreachable.
	Reach func(machine string) *Disk
	// Live returns the volume that has a name in the log, or the zero value.
	Live func(api.Key) host.Volume
	// Began is called when a history begins, and Sent after each round. Both are optional.
	Began func(v host.Volume, from string)
	Sent  func(host.Purpose)
	// FailedOver is called with the copy from which a volume continues by itself. Optional.
	FailedOver func(host.Volume, Content)
	// Now dates the copies. Optional.
	Now func() time.Time
	// Full makes the disk refuse all rounds.
	Full bool
	// Dirs holds the content by directory.
	Dirs    map[string]*Content
	Backups []host.Backup
	records map[api.Key]*record.Record
}

// Wipe empties the disk.
func (k *Disk) Wipe() { k.Dirs, k.records = map[string]*Content{}, map[api.Key]*record.Record{} }

// Record returns the record of a name.
func (k *Disk) Record(key api.Key) *record.Record {
	if k.records == nil {
		k.Wipe()
	}
	if k.records[key] == nil {
		k.records[key] = &record.Record{}
	}
	return k.records[key]
}

func dir(key api.Key, d *record.Data) string { return fmt.Sprintf("/%s/%s", key, d.Name) }

// Hold implements host.Volumes.
func (k *Disk) Hold(_ context.Context, v host.Volume, h host.Hold) (host.Claim, error) {
	r := k.Record(v.Key)
	old := r.Learn(v.ID, v.Claim)
	c, err := r.Hold(v, h)
	if c.Term == old.Term {
		return c, err
	}
	at := dir(v.Key, r.Find(v.ID, record.Home))
	if k.Dirs[at] == nil {
		k.Dirs[at] = &Content{}
	}
	if k.FailedOver != nil && !h.Silent.IsZero() {
		k.FailedOver(v, *k.Dirs[at])
	}
	k.Dirs[at].History = (&History{v.ID, k.Dirs[at].Writes, c.Leased})
	if k.Began != nil {
		k.Began(v, h.From)
	}
	return c, err
}

// Close implements host.Volumes.
func (k *Disk) Close(_ context.Context, key api.Key, id string) error {
	return k.Record(key).Close(id, k.Live(key))
}

// Use implements host.Volumes.
func (k *Disk) Use(_ context.Context, podID string, key api.Key, version string) (string, error) {
	d, err := k.Record(key).Use(podID, version)
	if err != nil {
		return "", err
	}
	return dir(key, d), nil
}

// Release implements host.Volumes.
func (k *Disk) Release(podID string, keep []string) error {
	for key, r := range k.records { // the order has no effect
		r.Release(func(id string, d *record.Data) bool { return id == podID && !slices.Contains(keep, dir(key, d)) })
	}
	return nil
}

// Sweep ends the uses by all pods that are not kept.
func (k *Disk) Sweep(kept func(podID string) bool) {
	for _, r := range k.records { // the order has no effect
		r.Release(func(id string, _ *record.Data) bool { return !kept(id) })
	}
}

// Limit implements host.Volumes.
func (k *Disk) Limit(context.Context, host.Volume) error { return nil }

// Backup implements host.Volumes.
func (k *Disk) Backup(_ context.Context, _ host.Volume, b host.Backup) (host.Saved, error) {
	k.Backups = append(k.Backups, b)
	return host.Saved{Snapshot: fmt.Sprint(len(k.Backups))}, nil
}

// Send implements host.Volumes.
func (k *Disk) Send(_ context.Context, v host.Volume, s host.Send) (host.Claim, error) {
	r := k.Record(v.Key)
	from, round, err := r.Begin(v, s)
	if err != nil {
		return r.Claims[v.ID], err
	}
	if k.Reach == nil || k.Reach(s.To) == nil {
		return v.Claim, fmt.Errorf("%s is unreachable", s.To)
	}
	other := k.Reach(s.To)
	if other.Full {
		return v.Claim, api.Errorf(api.DiskFull, "%s has no room", s.To)
	}
	to, err := other.Record(v.Key).Accept(v, round, s.Purpose)
	if err != nil {
		return v.Claim, err
	}
	content := *k.Dirs[dir(v.Key, from)]
	content.Torn = s.Purpose == host.SendAhead
	other.Dirs[dir(v.Key, to)] = &content
	var now time.Time
	if k.Now != nil {
		now = k.Now()
	}
	other.Record(v.Key).Complete(to, v, round, s.Purpose, now)
	if k.Sent != nil {
		k.Sent(s.Purpose)
	}
	if s.Purpose != host.SendLast {
		return v.Claim, nil
	}
	return r.Give(v, round, s.To, time.Time{})
}

// Live returns the volume with a key among the objects, or the zero value.
func Live(all []*lifecycle.Object, key api.Key) host.Volume {
	for _, o := range all {
		if o.Key == key && !o.Deleted {
			return volume.Of(o).Volume
		}
	}
	return host.Volume{}
}

// TakeSnapshot takes a snapshot of a volume whose home is this disk, and returns its data.
func (k *Disk) TakeSnapshot(v host.Volume, tag string, now time.Time) (*record.Data, error) {
	r := k.Record(v.Key)
	home, err := r.Held(v.Claim.Version(v.ID))
	if err != nil {
		return nil, err
	}

	kept := r.Add("", record.Partial)
	kept.MarkSnapshot(v, tag, now, 0)
	k.Dirs[dir(v.Key, kept)] = new(*k.Dirs[dir(v.Key, home)])
	return kept, nil
}
