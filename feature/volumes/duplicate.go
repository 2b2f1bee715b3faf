package volumes

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume/record"
)

// Duplicate copies a snapshot, or data that no pod writes to. It sets the copy aside for a volume, and returns its name.
func Duplicate(ctx context.Context, s *Store, key api.Key, data string, into api.Key) (string, error) {
	target := s.Known(ctx, into).Live
	if target == nil {
		return "", api.Errorf(api.NotFound, "%s is not in this machine's log", into)
	}
	made, err := s.copyPast(ctx, key, data, into, target.Size, markAside)
	return made.Name, err
}

func markAside(d *record.Data, at time.Time, _ int64) {
	d.Role = record.Aside
	d.Time = at
}

// atRest returns the data of a name. It fails unless the files are complete, and nothing but a round writes to them.
func (n *volumeDir) atRest(name string, k Known) (*record.Data, error) {
	r, err := n.read()
	if err != nil {
		return nil, err
	}
	if k.Live != nil {
		r.Learn(k.Live.ID, k.Live.Claim)
	}

	d := r.Named(name)
	if d == nil {
		return nil, notAside(name)
	}
	role := k.role(d)
	if role.IsUnused() && len(d.Users) > 0 {
		return nil, api.Errorf(api.Invalid, "a pod that used that data is still stopping; try again in a moment")
	}
	if (role != record.Copy && !role.IsUnused()) || len(d.Users) > 0 || n.disk(d).isPaired() {
		const format = "that data is incomplete or in use (%s); choose a copy, a snapshot, or data that was set aside"
		return nil, api.Errorf(api.Invalid, format, role)
	}
	return d, nil
}
