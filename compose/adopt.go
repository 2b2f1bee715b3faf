package compose

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/sched"
)

// Adoption lists the parts of a project that were taken over from Docker, and that its files don't show. Every later reading of
// the files needs it, or services would be parted from their data. It is stored as JSON.
type Adoption struct {
	// Machine ran the project. Services that use its paths, its devices or its network stay there.
	Machine string `json:"machine"`
	// Paths holds the relative mounts whose content is in volumes. The originals are outdated, and are never read. The value for a
	// file is its name in the volume, and for a directory "". If the map is nil, [Read] chooses the mounts.
	Paths map[string]string `json:"paths"`
	// Volumes lists the targets of each service's anonymous volumes.
	Volumes map[string][]string `json:"volumes,omitempty"`
	// Images holds the images that the services ran.
	Images map[string]AdoptedImage `json:"images,omitempty"`
}

// AdoptedImage is an image from Docker. A service keeps it until its file names another, or asks for a newer one.
type AdoptedImage struct {
	// Written is the image in the files, and Imported the reference that has its digest.
	Written  string `json:"written"`
	Imported string `json:"imported"`
}

// Service says where a service runs.
type Service struct {
	Workload api.Key
	// Container is the path of its container's fields.
	Container string
	// Built means that the project builds its image, so a registry may have another one under that name.
	Built bool
	// DependsOn names the services that start before it.
	DependsOn []string
	// Environment holds its variables, with secrets in clear text. One that is passed on, but is not set, is nil.
	Environment map[string]*string

	proxied        proxied
	sharedNetworks []string
	ownNetworks    []string
	// clearsEntrypoint means that its entrypoint is empty, so that the spec's command is only a default.
	clearsEntrypoint bool
	// preStartOf names the service whose hook it is, or is "".
	preStartOf string
}

func (p *conversion) describeServices() {
	p.Services = map[string]Service{}
	for name, s := range p.source.Services {
		container := strings.TrimSuffix(app, ".")
		if p.guests[name] != nil {
			container = api.Child("spec.containers", guestContainer(name))
		}
		owner, _ := s.Extensions[preStartOf].(string)
		p.Services[name] = Service{
			Workload: p.workload(s), Container: container, Built: s.Build != nil || slices.Contains(p.unbuilt, s.Image),
			DependsOn: slices.Sorted(maps.Keys(s.DependsOn)), Environment: s.Environment,
			proxied: p.proxiedOf(name), sharedNetworks: sharedNetworks(p.source, s), ownNetworks: ownNetworks(p.source, s),
			clearsEntrypoint: s.Entrypoint != nil && strings.Join(s.Entrypoint, "") == "", preStartOf: owner,
		}
	}
}

// adopt asks for the project's adoption, and completes a new one.
func (p *conversion) adopt(ctx context.Context, o Options) error {
	if o.Adoption == nil {
		return nil
	}
	a, err := o.Adoption(ctx, p.source.Name, Namespace(p.source.Name))
	if a == nil || err != nil {
		return err
	}
	p.takingOver = a.Paths == nil
	if p.takingOver {
		a.Paths = p.pathsWithData(p.source.WithServicesDisabled(o.Without...).Services)
	}

	p.adoption = *a
	return nil
}

// relativeMounts returns the paths of the project that services mount, and whether one of them may write there.
func (p *conversion) relativeMounts(services types.Services) map[string]bool {
	writable := map[string]bool{}
	for _, s := range services {
		for _, v := range s.Volumes {
			if v.Type == types.VolumeTypeBind && !p.onMachine(v) {
				name := relativeTo(p.source.WorkingDir, slashed(v.Source))
				writable[name] = writable[name] || !v.ReadOnly
			}
		}
	}
	return writable
}

// pathsWithData returns the outermost of the writable directories, and of the paths that no config can hold. A directory gets no
// files from a config, since these would bring back the ones that a service deletes.
func (p *conversion) pathsWithData(services types.Services) map[string]string {
	paths := map[string]string{}
	for name, writable := range p.relativeMounts(services) {
		source, _ := p.computer.EvalSymlinks(filepath.Join(p.source.WorkingDir, name)) // Stat fails for ""
		info, err := p.computer.Stat(source)
		if err != nil {
			continue // the mount gets its usual note
		}

		switch {
		case info.IsDir() && (writable || !fitsConfig(p.computer, source)):
			paths[name] = ""
		case info.Mode().IsRegular() && !fitsConfig(p.computer, source):
			paths[name] = info.Name()
		}
	}

	for outer := range paths {
		maps.DeleteFunc(paths, func(name, _ string) bool {
			rest, inside := below(outer, name)
			return inside && rest != ""
		})
	}
	return paths
}

// fitsConfig reports whether the cluster can store a file or directory.
func fitsConfig(from computer.Access, source string) bool {
	f, err := readFiles(from, source)
	return err == nil && len(config.Pack(f.content, f.executable)) <= secret.MaxValue
}

// below returns the part of a relative path within a directory. That is "" for the directory itself.
func below(dir, name string) (rest string, inside bool) {
	if dir == name {
		return "", true
	}
	if dir == "." {
		return name, fs.ValidPath(name)
	}
	rest, inside = strings.CutPrefix(name, dir+"/")
	return rest, inside && fs.ValidPath(rest)
}

// mountAdopted mounts a path of the project from the volume that has its content. It reports whether there is one.
func (s *service) mountAdopted(at, name string) bool {
	for root, file := range s.adoption.Paths { // at most one contains it
		rest, inside := below(root, name)
		if !inside {
			continue
		}

		s.out[at+"volume"], s.out[at+"fromImage"] = s.declare(root, root), "false"
		s.set(at+"subpath", api.Str(path.Join(file, rest)))
		s.note("the content of %s lives in %s; edit it with `peer cp`, since changes here don't reach it", root, s.key("Volume", root))
		return true
	}
	return false
}

// addAdoptedVolumes adds the volumes that Docker made for the VOLUMEs of the service's image. They outlive its pods.
func (s *service) addAdoptedVolumes() {
	for _, target := range s.adoption.Volumes[s.in.Name] {
		isVolume := func(v types.ServiceVolumeConfig) bool { return path.Join("/", v.Target) == target }
		isTmpfs := func(text string) bool { return strings.HasPrefix(text+":", target+":") }
		if !slices.ContainsFunc(s.in.Volumes, isVolume) && !slices.ContainsFunc(s.in.Tmpfs, isTmpfs) {
			s.in.Volumes = append(s.in.Volumes, types.ServiceVolumeConfig{Type: types.VolumeTypeVolume, Target: target})
		}
	}
}

// tieAdopted keeps the workloads that use parts of Docker's machine there, unless the files place them.
func (p *conversion) tieAdopted() {
	for _, s := range p.Services {
		f := p.Objects[s.Workload]
		placed := len(f.Keys("spec.require"))+len(f.Keys("spec.exclude")) > 0 || f.Bool("spec.perMachine")
		if p.adoption.Machine != "" && !placed && usesMachine(f, s.Container) {
			f[api.Child("spec.require", sched.LabelHostname)] = api.Str(p.adoption.Machine)
		}
	}
}

// usesMachine reports whether a container would find other files, devices or neighbours on another machine.
func usesMachine(f api.Fields, container string) bool {
	for _, mount := range f.Keys(container + ".mounts") {
		source := f.String(api.Child(container+".mounts", mount) + ".machine")
		if source != "" && source != "/etc/localtime" && source != "/etc/timezone" {
			return true
		}
	}
	for _, name := range f.Keys("spec.extraHosts") {
		if slices.Contains(f.Strings(api.Child("spec.extraHosts", name)), "machine") {
			return true
		}
	}
	return f.Has(container+".devices") || len(f.Keys(container+".loopbackPorts")) > 0 || f.Bool(pod.FieldMachineNames)
}

// keepAdoptedImages makes services keep the images that they ran in Docker. Their tags may mean newer ones.
// A deployment whose tag can be updated needs no help, since it has the digest in spec.updated.
func (p *Project) keepAdoptedImages(ctx context.Context, c Cluster) error {
	for name, image := range p.adoption.Images {
		s := p.Services[name]
		f, at := p.Objects[s.Workload], s.Container+".image"
		if f == nil || f.String(at) != image.Written || f.Has(s.Container+".refresh") {
			continue
		}

		last, err := lastValue(ctx, c, s.Workload, at)
		if err != nil {
			return err
		}
		if last == api.Str(image.Imported) {
			f[at] = last
		}
	}
	return nil
}

// historyReader is a [Cluster] that also knows deleted objects.
type historyReader interface {
	History(context.Context, *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error)
}

// lastValue returns a field of an object, or of a deleted one, whose volumes a new one gets.
func lastValue(ctx context.Context, c Cluster, key api.Key, field string) (last string, err error) {
	live, err := get(ctx, c, key)
	past, knowsPast := c.(historyReader)
	if live != nil || err != nil || !knowsPast {
		return live.GetFields()[field], err
	}

	history, err := past.History(ctx, &apiv1.HistoryRequest{Key: client.KeyTo(key), Diff: true})
	if client.Is(err, api.NotFound) {
		return "", nil
	}
	for _, e := range history.GetEntries() {
		for _, d := range e.GetDiff() {
			if d.GetPath() == field && d.GetNew() != "" && e.GetRefused() == "" {
				last = d.GetNew()
			}
		}
	}
	return last, err
}
