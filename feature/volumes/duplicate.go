package volumes

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds/volume/record"
)

// Duplicate copies data that no pod writes to, sets the copy aside for another volume, and returns its name.
func Duplicate(ctx context.Context, s *Store, key api.Key, data string, into api.Key) (string, error) {
	if !slices.Contains(s.keys(), key) {
		return "", noData(key)
	}
	target := s.Known(ctx, into).Live
	if target == nil || into == key {
		return "", api.Errorf(api.NotFound, "%s is not another volume in this machine's log", into)
	}

	for _, locked := range slices.SortedFunc(slices.Values([]api.Key{key, into}), api.Key.Compare) {
		if err := s.name(locked).receiving.take(ctx); err != nil {
			return "", err
		}
		defer s.name(locked).receiving.release()
	}

	source := s.name(key)
	original, err := source.atRest(data, s.Known(ctx, key))
	if err != nil {
		return "", err
	}
	from := source.disk(original)
	if err := source.mount(from); err != nil {
		return "", err
	}

	clone := func(ctx context.Context, k disk) error {
		if _, err := (&mirror.Target{Dir: k.data()}).Clone(ctx, from.data()); err != nil {
			return err
		}
		_, err := source.atRest(data, s.Known(ctx, key)) // its volume may have continued from it meanwhile
		return err
	}
	made, err := s.name(into).addCopy(ctx, from, target.Size, clone, func(d *record.Data, _ int64) {
		d.Role = record.Aside
		d.Time = original.Time
	})
	return made.Name, err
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
