package takeover

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/compose"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// volumeCopy is a volume that gets data from Docker.
type volumeCopy struct {
	lifecycle.Need
	// source is the path of the data, without symbolic links, and shown its name for people.
	source, shown string
}

// sortedCopies returns the copies in the order of their volumes.
func (p *Plan) sortedCopies() []*volumeCopy {
	return slices.SortedFunc(maps.Values(p.copies), func(a, b *volumeCopy) int { return a.Key.Compare(b.Key) })
}

// matchMounts finds the counterpart of each mount of a container. It refuses data that would have none.
func (p *Plan) matchMounts(s compose.Service, slot int, c docker.Container, known map[string]docker.Volume) {
	spec, names := p.fields(s.Workload), map[string]string{} // of mounts, by target
	fieldsOf := func(name string) api.Fields { return spec.Sub(api.Child(s.Container+".mounts", name)) }
	for _, name := range spec.Keys(s.Container + ".mounts") {
		names[fieldsOf(name).String("path")] = name
	}

	for _, m := range c.Mounts {
		if m.Type != docker.TypeVolume && m.Type != docker.TypeBind {
			continue
		}
		name, found := names[filepath.Clean(m.Destination)]
		delete(names, filepath.Clean(m.Destination))
		f, device, shown := fieldsOf(name), known[m.Name].Options["device"], cmp.Or(m.Name, m.Source)
		if m.IsAnonymous() {
			shown = c.Name + ":" + m.Destination
		}

		switch need, isVolume := p.volumeOf(s.Workload, slot, name, f); {
		case !found:
			p.refuse("%s mounts %s at %s, and the files don't; %s", c.Name, shown, m.Destination, reconcile)
		case isVolume && m.Type == docker.TypeVolume && !known[m.Name].IsPlain():
			p.refuse("the volume %s has a driver or options that the files don't show; declare it with its driver_opts", shown)
		case isVolume:
			p.addCopy(volumeCopy{need, resolved(m.Source), shown})
		case f.Has("machine") && resolved(f.String("machine")) == resolved(cmp.Or(device, m.Source)):
			p.useInPlace(f.String("machine"), m.RW)
		case f.Has("machine"):
			p.refuse("%s mounts %s at %s, but the files mean %s; %s", c.Name, shown, m.Destination, f.String("machine"), reconcile)
		case f.Has("share") && device != "":
			p.useInPlace(shown, m.RW)
		case m.Type == docker.TypeBind && !m.RW && (f.Has("config") || f.Has("secret")):
			p.row("files", shown, "are stored in the cluster")
		default:
			p.refuse("%s mounts %s at %s, and the files keep no data there; %s", c.Name, shown, m.Destination, reconcile)
		}
	}

	for _, target := range slices.Sorted(maps.Keys(names)) {
		if _, isVolume := p.volumeOf(s.Workload, slot, names[target], fieldsOf(names[target])); isVolume {
			p.refuse("the files mount a volume at %s, and %s has none there; %s", target, c.Name, reconcile)
		}
	}
}

func (p *Plan) useInPlace(path string, writable bool) {
	p.inPlace[path] = p.inPlace[path] || writable
	if writable {
		p.row("mount", path, "is used in place; a fallback undoes no writes there")
	} else {
		p.row("mount", path, "is used in place")
	}
}

// volumeOf returns the volume of a replica's mount, with the fields that create it.
func (p *Plan) volumeOf(workload api.Key, slot int, mount string, f api.Fields) (need lifecycle.Need, isVolume bool) {
	if f.Has("volume") {
		need.Key = volume.Key(workload.Namespace, f.String("volume"))
		need.Fields = p.fields(need.Key)
		if need.Fields == nil { // it is external
			need.Fields = api.Fields{"spec.type": api.Str("directory")}
		}
		return need, true
	}

	alone := api.Fields{"spec.replicas": api.Int(slot + 1)} // a spec that declares no other volume
	for path, value := range p.fields(workload) {
		if api.Below(path, api.Child("spec.volumes", mount)) {
			alone[path] = value
		}
	}
	needs := deployment.Kind().Needs(workload, alone)
	if len(needs) == 0 {
		return need, false
	}
	return needs[slot], true
}

// addCopy adds a source of a volume. Of nested ones, the outermost counts: the others are its subpaths.
func (p *Plan) addCopy(c volumeCopy) {
	switch old := p.copies[c.Key]; {
	case old == nil || contains(c.source, old.source):
		p.copies[c.Key] = &c
	case !contains(old.source, c.source):
		p.refuse("%s and %s would both be copied to %s; %s", old.shown, c.shown, c.Key, reconcile)
	}

	for _, other := range p.sortedCopies() {
		if other.source == c.source && other.Key != c.Key {
			p.refuse("%s would be split into %s and %s; give it one name in the files", c.shown, other.Key, c.Key)
		}
	}
}

// measure adds the copies to the table, with their sizes.
func (p *Plan) measure() error {
	for _, c := range p.sortedCopies() {
		from, err := volumes.Import{Path: c.source}.Scan()
		if err != nil {
			return fmt.Errorf("read %s: %w", c.shown, err)
		}
		p.row("data", c.shown, fmt.Sprintf("is copied to %s (%s)", c.Key, api.FormatBytesRounded(max(mirror.Size(from.Files), 1<<10))))
	}
	return nil
}

// resolved returns a path without symbolic links, if it exists.
func resolved(path string) string {
	real, _ := filepath.EvalSymlinks(path) // "" after an error
	return cmp.Or(real, filepath.Clean(path))
}

// contains reports whether a path is a directory, or below it.
func contains(dir, path string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}
