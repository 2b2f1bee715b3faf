package compose

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// shareExtension lets the old and the new pod of a service with start-first write to its volumes at once.
const shareExtension = "x-share-volumes"

// overlapOnVolumes lets the services with start-first keep their additional pod although they have volumes, where that is safe.
// It needs the whole pods, with their guests.
func (p *conversion) overlapOnVolumes() {
	for _, name := range slices.Sorted(maps.Keys(p.source.Services)) {
		in := p.source.Services[name]
		at, f := place{p, "services." + name}, p.Objects[p.workload(in)]
		startsFirst := p.hostOf(in).Name == name && f.Int("spec.surge") > 0
		optsIn := at.isSwitchedOn(shareExtension, in.Extensions)

		const order = "deploy.update_config.order"
		switch {
		case optsIn && !startsFirst:
			at.omit(shareExtension, "it has no effect without %s: start-first", order)
		case !startsFirst || !pod.HasVolumes(f):
		case len(f.Keys("spec.volumes")) > 0:
			at.omit(order, "start-first has no effect, since a volume without a name belongs to one pod; name it, and set %s: true", shareExtension)
		case optsIn || f.Int("spec.replicas") > 1 || !writesToVolume(f):
			f["spec.shareVolumes"] = "true"
		default:
			at.omit(order, "start-first has no effect, since two pods would write to one volume; if that is safe, set %s: true", shareExtension)
		}
	}
}

// writesToVolume reports whether a pod mounts a named volume that is not read-only.
func writesToVolume(f api.Fields) bool {
	return slices.ContainsFunc(f.Paths(), func(path string) bool {
		return api.Match("spec.containers.*.mounts.*.volume", path) && !f.Bool(strings.TrimSuffix(path, "volume")+"readonly")
	})
}
