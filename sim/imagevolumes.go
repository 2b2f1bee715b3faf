package sim

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// imageWithVolume is the only image that declares a VOLUME.
const imageWithVolume = "localhost/database"

// makeImageVolumes notes that a pod has directories for the VOLUMEs of a container's image, if that needs any.
func (h *simHost) makeImageVolumes(podID string, s host.ContainerSpec) {
	if strings.HasPrefix(s.Image, imageWithVolume) && !h.HasImageVolumes(podID) {
		h.imageVolumes[podID] = ""
	}
}

// mayLeaveBehind reports whether a machine may empty a volume unasked: it is an image volume whose home is unreachable, and that has
// no files, or belongs to a deployment that calls them disposable or has other replicas.
func (m *machine) mayLeaveBehind(v host.Volume) bool {
	c := m.core.Cluster(nil)
	o, exists := c.Object(v.Key)
	i := slices.IndexFunc(m.w.machines, func(home *machine) bool { return home.name == v.Claim.Machine })
	if !exists || !volume.Of(o).Implicit() || c.Member(v.Claim.Machine).Alive || i < 0 {
		return false
	}
	if hasFiles, err := m.w.machines[i].host.volumes.HasFiles(v); err == nil && !hasFiles {
		return true
	}

	key, _ := m.core.Catalog().ParseKey(o.Fields.String(volume.FieldOwner))
	owner, exists := c.Object(key)
	return exists && (owner.Fields.Bool("spec.disposable") || owner.Fields.Int("spec.replicas") > 1)
}

// HasImageVolumes implements [host.ImageVolumes].
func (h *simHost) HasImageVolumes(podID string) bool {
	_, has := h.imageVolumes[podID]
	return has
}

// KeepImageVolumes implements [host.ImageVolumes].
func (h *simHost) KeepImageVolumes(ctx context.Context, podID, dir string) error {
	old := h.imageVolumes[podID]
	h.imageVolumes[podID] = dir
	if old == "" || old == dir {
		return nil
	}
	return h.Containers().Remove(ctx, podID)
}

// RemoveImageVolumes implements [host.ImageVolumes].
func (h *simHost) RemoveImageVolumes(podID string) error {
	delete(h.imageVolumes, podID)
	return nil
}
