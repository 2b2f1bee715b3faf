package compose

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// This file makes a mounted directory of the project that lies inside another a part of the outer one's volume.

// findRoots fills roots. The volumes that exist decide first, so no change of the files takes a directory away from its data.
func (p *conversion) findRoots(ctx context.Context, c Cluster) error {
	p.roots, p.hasOwnVolume = map[string]string{}, map[string]bool{}
	writable := p.relativeMounts(p.source.AllServices())

	for name := range writable {
		outer := ancestors(name)
		if len(outer) == 0 || !(p.isDeployedAsPart(name) || p.canBePart(name, writable[name])) {
			continue
		}

		root, err := p.firstWithVolume(ctx, c, slices.Concat([]string{name}, outer))
		if err != nil {
			return err
		}
		if root == "" {
			root = outermost(name, writable)
		} else {
			p.hasOwnVolume[root] = true
		}
		if root != name {
			p.roots[name] = root
		}
	}
	return nil
}

// ancestors returns the directories that contain a relative path, from the inside out.
func ancestors(name string) (dirs []string) {
	for name != "." && path.Base(name) != ".." && !path.IsAbs(name) {
		name = path.Dir(name)
		dirs = append(dirs, name)
	}
	return dirs
}

// outermost returns the outermost mounted directory that contains a path, if one of them is writable. Else it returns the path.
func outermost(name string, writable map[string]bool) string {
	root, isWritten := name, writable[name]
	for _, dir := range ancestors(name) {
		if writes, isMounted := writable[dir]; isMounted {
			root, isWritten = dir, isWritten || writes
		}
	}
	if !isWritten {
		return name
	}
	return root
}

// isDeployedAsPart reports whether a service mounts a directory as a part of a volume. That holds whatever files this computer has.
func (p *conversion) isDeployedAsPart(name string) bool {
	for _, f := range p.deployed {
		for at := range f {
			mount, isPart := strings.CutSuffix(at, ".subpath")
			root, endsAlike := strings.CutSuffix("./"+name, "/"+f.String(at))
			if isPart && endsAlike && f.String(mount+".volume") == nameOf(path.Clean(root)) {
				return true
			}
		}
	}
	return false
}

// canBePart reports whether a path is a directory for data. Files of the project that are only read stay a config, since they
// must be there before the service with the outer directory has started.
func (p *conversion) canBePart(name string, isWritable bool) bool {
	if p.computer.IsPasted() {
		return true
	}

	source := filepath.Join(p.source.WorkingDir, name)
	info, err := p.computer.Stat(source)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	if !info.IsDir() || isWritable {
		return info.IsDir()
	}
	found, err := readFiles(p.computer, source)
	return err == nil && found.empty()
}

// firstWithVolume returns the first of some paths that has a volume in the cluster, or "".
func (p *conversion) firstWithVolume(ctx context.Context, c Cluster, paths []string) (string, error) {
	for _, name := range paths {
		if c == nil || p.namesVolume(name) {
			continue
		}
		o, err := get(ctx, c, volume.Key(Namespace(p.source.Name), nameOf(name)))
		if o != nil || err != nil {
			return name, err
		}
	}
	return "", nil
}

// namesVolume reports whether a named volume has the name that a path would get.
func (p *conversion) namesVolume(dir string) bool {
	for name, v := range p.source.Volumes {
		if nameOf(name) == nameOf(dir) || nameOf(v.Name) == nameOf(dir) {
			return true
		}
	}
	return false
}

// rootOf returns the path whose volume has the files of a path.
func (p *conversion) rootOf(name string) string {
	if root, isPart := p.roots[name]; isPart {
		return root
	}
	return name
}

// refuseEmptyParent refuses a new mount of a directory if it would lack the data of one inside it, which has a volume of its own.
func (s *service) refuseEmptyParent(name, target string) {
	deployed := s.deployed[s.in.Name]
	for at := range deployed { // the order has no effect
		if api.Match("spec.containers.*.mounts.*.path", at) && deployed.String(at) == path.Join("/", target) {
			return
		}
	}

	own := s.relativeMounts(types.Services{s.in.Name: s.source.Services[s.in.Name]})
	for _, inner := range slices.Sorted(maps.Keys(s.hasOwnVolume)) {
		rest, isInside := below(name, inner)
		if _, isMounted := own[inner]; isInside && inner != name && !isMounted {
			s.refuse("volumes", "%s would not show the data in %s, which has a volume of its own; also mount ./%[2]s:%s",
				name, inner, path.Join(target, rest))
		}
	}
}

// mountPart mounts a directory as a part of its root's volume.
func (s *service) mountPart(at, name string) {
	root := s.roots[name]
	rest, _ := below(root, name)
	s.out[at+"volume"] = s.declare(root, root)
	s.out[at+"fromImage"] = "false"
	s.out[at+"subpath"] = api.Str(rest)

	dir, err := s.computer.DirFS(filepath.Join(s.source.WorkingDir, root))
	if err != nil { // pasted text has no directories
		return
	}
	if top, err := attributesOf(dir, "."); err == nil { // this service may be the first to use the volume
		s.set(at+"attributes", api.List(config.FormatAttributes(map[string]host.Attributes{".": top})...))
	}
}
