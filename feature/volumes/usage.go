package volumes

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume/record"
)

// Usage describes the data of a volume whose home is this machine.
type Usage struct {
	// Dir is the directory that containers mount.
	Dir string
	// Used is the size of the data in bytes; 0 if the volume has no size.
	Used int64
	// FullBelow is the free space in bytes below which the volume counts as full.
	FullBelow int64
	// Snapshot says that Used includes a snapshot, which is no part of the data.
	Snapshot bool
}

// Usage returns the usage of one version of a volume with a size, which may be 0. It takes no lock and mounts nothing, but it
// blocks while the disk hangs.
func (s *Store) Usage(key api.Key, version string, size int64) (Usage, error) {
	n := s.name(key)
	r, err := n.read()
	if err != nil {
		return Usage{}, err
	}
	d, err := r.Held(version)
	if err != nil {
		return Usage{}, err
	}

	k := n.disk(d)
	u := Usage{Dir: k.data(), FullBelow: fullBelow(size)}
	if k.sized() && k.hasHistory() {
		u.Used = n.recentUsage(k)
	} else if k.knowsUsage() {
		u.Snapshot = k.hasSnapshot()
		u.Used = k.used()
		u.Snapshot = u.Snapshot || k.hasSnapshot()
	}
	return u, nil
}

// Used returns the bytes that one version of a volume takes at its home. It counts all files unless its file system can
// tell, and [Store.List] then shows that count.
func Used(s *Store, key api.Key, version string) (int64, error) {
	n := s.name(key)
	r, err := n.read()
	if err != nil {
		return 0, err
	}
	d, err := r.Held(version)
	if err != nil {
		return 0, err
	}

	if n.disk(d).sized() && !n.disk(d).hasHistory() {
		return n.disk(d).usage(), nil
	}
	counted := <-n.counts.start(n.disk(d), d)
	return counted.Val.(count).bytes, nil
}

// CopyTimes returns when each of a store's periodic copies was last current. Unlike [Store.List], it doesn't look at the data.
func CopyTimes(ctx context.Context, s *Store) map[api.Key]time.Time {
	times := map[api.Key]time.Time{}
	for _, key := range s.keys() {
		r, _ := s.name(key).read() // the volume's status has the error
		for _, d := range r.Data {
			if d.Role != record.Copy {
				continue
			}
			if k := s.Known(ctx, key); k.role(d) == record.Copy && (k.Live == nil || !k.Live.Claim.Sync) {
				times[key] = d.Time
			}
		}
	}
	return times
}

func (k disk) hasSnapshot() bool {
	return slices.ContainsFunc([]string{"copy", "backup", "keep"}, k.hasClone)
}
