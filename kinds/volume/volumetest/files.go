package volumetest

import "starling.dev/starling/kinds/host"

// HasFiles reports whether a volume that the disk holds has had a write.
func (k *Disk) HasFiles(v host.Volume) (bool, error) {
	d, err := k.Record(v.Key).Held(v.Claim.Version(v.ID))
	if err != nil {
		return false, err
	}
	return k.Dirs[dir(v.Key, d)].Writes > 0, nil
}
