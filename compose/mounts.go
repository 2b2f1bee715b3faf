package compose

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
)

func (s *service) mounts() {
	in := &s.in
	if take(&in.UseAPISocket) {
		s.refuseDocker("use_api_socket")
	}
	for _, from := range take(&in.VolumesFrom) {
		s.inherit(from)
	}
	s.addAdoptedVolumes()
	for v := range s.items("volumes", &in.Volumes) {
		s.mountEntry(v)
	}
	for _, text := range take(&in.Tmpfs) {
		s.mountTmpfs(text)
	}
	if size := take(&in.ShmSize); size > 0 {
		s.tmpfs("/dev/shm", size)
	}
	for c := range s.items("configs", &in.Configs) {
		use := takeUse((*types.FileReferenceConfig)(c))
		s.mountValue(config.Key, "/", use, types.FileObjectConfig(s.source.Configs[use.Source]))
	}
	for c := range s.items("secrets", &in.Secrets) {
		use := takeUse((*types.FileReferenceConfig)(c))
		s.mountValue(secret.Key, "/run/secrets", use, types.FileObjectConfig(s.source.Secrets[use.Source]))
	}
}

// mountEntry converts an entry of volumes.
func (s *service) mountEntry(entry *types.ServiceVolumeConfig) {
	v := types.ServiceVolumeConfig{
		Source: take(&entry.Source), Target: take(&entry.Target), ReadOnly: take(&entry.ReadOnly),
		Volume: entry.Volume, Tmpfs: entry.Tmpfs, Extensions: entry.Extensions,
	}
	mustExist := false
	if b := entry.Bind; b != nil {
		mustExist = !bool(take(&b.CreateHostPath))
		accept(&b.Propagation, "rprivate", "private")
		accept(&b.Recursive, "enabled")
	}

	switch kind := take(&entry.Type); kind {
	case types.VolumeTypeVolume:
		if v.Source == "" && isWindowsPath(v.Target) {
			s.omit("volumes", "Compose reads %s as one path on a drive, so nothing is mounted at %s; give the volume a longer name",
				v.Target, v.Target[2:])
		}
		s.mountVolume(v)
	case types.VolumeTypeBind:
		s.mountPath(v, mustExist)
	case types.VolumeTypeTmpfs:
		s.mountTmpfsVolume(v)
	default:
		s.omit("volumes", "the type %s, at %s, has no counterpart", kind, v.Target)
	}
}

// inherit adds the volumes of another service, given as NAME or NAME:ro.
func (s *service) inherit(from string) {
	name, mode, _ := strings.Cut(from, ":")
	other, ok := s.source.Services[name]
	alone := types.Project{Services: types.Services{name: other}}
	other = alone.WithServicesDisabled().Services[name] // a copy
	if !ok || len(other.VolumesFrom) > 0 || len(other.Volumes) == 0 {
		s.omit("volumes_from", "only the volumes that %s lists in the files are shared", from)
	}
	for _, v := range other.Volumes {
		v.ReadOnly = v.ReadOnly || mode == "ro"
		if v.Source == "" {
			s.omit("volumes_from", "the volume at %s needs a name to be shared", v.Target)
		} else if !slices.ContainsFunc(s.in.Volumes, func(own types.ServiceVolumeConfig) bool { return own.Target == v.Target }) {
			s.in.Volumes = append(s.in.Volumes, v)
		}
	}
}

func (s *service) refuseDocker(field string) {
	s.refuse(field, "the service needs the socket of Docker, which the cluster doesn't use; leave it out with --without %s", s.in.Name)
}

// mount adds a mount and returns the prefix of its fields.
func (s *service) mount(target string, readOnly bool) string {
	target = path.Join("/", target)
	at := app + "mounts." + nameOf(target) + "."
	if s.guest { // its own volumes need names that differ from those of the pod's other containers
		at = app + "mounts." + nameOf(s.in.Name+target) + "."
	}
	if s.out.Has(at + "path") {
		at = app + "mounts." + config.Version(target) + "."
	}
	s.set(at+"path", api.Str(target))
	s.set(at+"readonly", api.Bool(readOnly))
	return at
}

// declare adds a volume and returns its name as a field's value.
func (p *conversion) declare(name, origin string) string {
	key := volume.Key(p.Namespace, nameOf(name))
	p.object(key, origin)["spec.type"] = api.Str("directory")
	return api.Str(key.Name)
}

func (s *service) mountVolume(v types.ServiceVolumeConfig) {
	at, options := s.mount(v.Target, v.ReadOnly), cmp.Or(v.Volume, &types.ServiceVolumeVolume{})
	if take(&options.NoCopy) {
		s.out[at+"fromImage"] = "false"
	}
	if subpath := path.Clean(take(&options.Subpath)); subpath != "." {
		s.out[at+"subpath"] = api.Str(subpath)
	}

	d := withoutIdleOptions(s.source.Volumes[v.Source])
	name, driver := take(&d.Name), takeDriver(&d)
	switch {
	case v.Source == "" && s.job:
		s.out[at+"volume"] = s.declare(s.in.Name+v.Target, s.path)
	case v.Source == "":
		s.out["spec.volumes."+strings.TrimPrefix(at, app+"mounts.")+"type"] = api.Str("directory")
	case bool(take(&d.External)):
		s.out[at+"volume"] = api.Str(nameOf(name))
		if !s.takingOver {
			s.note("volumes.%s is external, so %s must exist; projects can't share a volume", v.Source, s.key("Volume", name))
		}
	case driver.binds():
		readOnly := v.ReadOnly || slices.Contains(driver.options, "ro")
		s.set(at+"readonly", api.Bool(readOnly))
		s.mountMachine(at, driver.device, readOnly)
	case driver.protocol() != "":
		delete(s.out, at+"fromImage")
		mountShare(s, at, v.Source, driver)
	case driver.fsType+driver.device != "" || len(d.DriverOpts) > 0 || d.Driver != "":
		s.out[at+"volume"] = api.Str(nameOf(v.Source)) // avoids a second error
		s.refuse("volumes", "the driver of %s has no counterpart; mount the storage on the machines, and write its absolute path", v.Source)
	default:
		name, own := strings.CutPrefix(name, s.source.Name+"_") // the loader's default has this prefix
		if !own {
			s.note("volumes.%s becomes %s; unlike in Docker, another project with the name %s gets a volume of its own",
				v.Source, volume.Key(s.Namespace, nameOf(name)), name)
		}
		s.out[at+"volume"] = s.declare(name, "volumes."+v.Source)
	}
	place{s.conversion, "volumes"}.rest(v.Source, d)
}

func (s *service) mountMachine(at, source string, readOnly bool) {
	s.set(at+"machine", api.Str(source))
	if !readOnly && !s.job {
		s.set(fieldOnLoss, api.Str(pod.LossWait))
		s.note("%s must exist on the machine of %s, and does not move with it", source, s.in.Name)
	}
}

// mountPath converts a bind mount. A relative path means files of the project, and an absolute one those of the machine.
func (s *service) mountPath(v types.ServiceVolumeConfig, mustExist bool) {
	source := slashed(v.Source)
	if path.Base(source) == "docker.sock" || path.Base(v.Target) == "docker.sock" {
		s.refuseDocker("volumes")
		return
	}
	name, onMachine := relativeTo(s.source.WorkingDir, source), s.onMachine(v)
	if isWindowsPath(v.Source) && (onMachine || name == "") {
		const problem = "%s is a path of Windows, which no machine has; write one that is relative to the file"
		if isWindowsPath(s.source.WorkingDir) || strings.Contains(v.Source, `:\`) {
			s.refuse("volumes", problem, v.Source)
			return
		}
		s.omit("volumes", problem, v.Source) // earlier releases accept it, with an empty volume
		onMachine = false
	}
	at := s.mount(v.Target, v.ReadOnly)
	if onMachine {
		s.mountMachine(at, source, v.ReadOnly)
		return
	}
	if s.mountAdopted(at, name) {
		return
	}
	if s.computer.IsPasted() {
		s.mountPasted(at, name, v)
		return
	}
	s.refuseEmptyParent(name, v.Target)
	if s.rootOf(name) != name {
		s.written(source, name)
		s.mountPart(at, name)
		return
	}
	found, err := s.read(source)
	if err != nil {
		s.refuse("volumes", "%s can't be stored in the cluster: %v; %s", name, err, elsewhere)
	}
	if found.missing && mustExist {
		s.refuse("volumes", "%s does not exist, and create_host_path is false; create it", name)
	} else if found.missing && path.Ext(v.Target) != "" && path.Ext(v.Target) == path.Ext(source) {
		s.note("%s does not exist, so %s gets a directory at %s", name, s.in.Name, v.Target)
	} else if found.empty() {
		s.note("%s has no files, so it becomes an empty volume; files that you add to it here arrive only with an apply, or by `peer cp`", name)
	}
	written := s.written(source, name)
	if written && found.private {
		s.note("%s is writable, so its secrets lie in a volume in clear text; add :ro to its mounts", name)
	}
	if written && !fs.ValidPath(name) {
		s.note("%s becomes a volume of this project; unlike in Docker, another project that mounts it gets a volume of its own", name)
	}
	if written || found.empty() {
		s.out[at+"volume"], s.out[at+"fromImage"] = s.declare(name, name), "false"
		s.set(at+"attributes", found.top()) // without any, the files would belong to the container's user
	}
	if !found.empty() {
		key := s.mountFiles(at, config.Key(s.Namespace, nameOf(name)), name, found)
		if written {
			s.writable[key] = name
		}
	}
}

// written reports whether any service may write to the volume of a path of the project. It reports the writes that the path won't show.
func (s *service) written(source, name string) (written bool) {
	for _, other := range s.source.Services {
		for _, v := range other.Volumes {
			theirs := slashed(v.Source)
			if v.Type != types.VolumeTypeBind || v.ReadOnly || s.onMachine(v) {
				continue
			}

			if s.rootOf(relativeTo(s.source.WorkingDir, theirs)) == s.rootOf(name) {
				written = true
			} else if strings.HasPrefix(source, theirs+"/") || strings.HasPrefix(theirs, source+"/") {
				s.omit("volumes", "%s does not show what %s writes at %s, since that is another volume", name, other.Name, v.Target)
			}
		}
	}
	return written
}
