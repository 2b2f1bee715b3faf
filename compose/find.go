package compose

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/compose/internal/computer"
)

// Find returns the files that Compose reads in a directory by default. Unlike [Options.In], it ignores COMPOSE_FILE.
func Find(dir string) (files []string) {
	for _, names := range [][]string{cli.DefaultFileNames, cli.DefaultOverrideFileNames} {
		i := slices.IndexFunc(names, func(name string) bool {
			_, err := computer.Local().Stat(filepath.Join(dir, name))
			return err == nil
		})
		if i < 0 {
			break
		}
		files = append(files, filepath.Join(dir, names[i]))
	}
	return files
}

// In returns the options with the files of a directory's project: those that COMPOSE_FILE names, or else those of [Find], which may be
// none. If the first file is in another directory, the .env of both count, as in Compose. For a directory other than the current one,
// an exported COMPOSE_FILE counts only if its first file is inside, since it may be meant for another project.
func (o Options) In(dir string) (Options, error) {
	p := newConversion(computer.Local())
	exported := types.NewMapping(o.Environment)
	if files := namedFiles(exported, dir); len(files) > 0 && !p.holds(dir, files[0]) {
		delete(exported, consts.ComposeFilePath)
	}

	own := p.envFiles(o, dir)
	variables := exported
	r, err := p.readVariables(exported, own)
	if err == nil { // else Read reports it, and the .env beside a mere Dockerfile may have another format
		variables = exported.Clone().Merge(r.Values)
	}

	o.Files = namedFiles(variables, dir)
	if len(o.Files) == 0 {
		o.Files = Find(dir)
		return o, nil
	}
	for _, path := range o.Files {
		if !p.isFile(path) {
			return o, fmt.Errorf("%s names %q, which is no file; correct the variable, or name the files with -f", consts.ComposeFilePath, path)
		}
	}
	if home := filepath.Dir(o.Files[0]); len(o.EnvFiles) == 0 && home != filepath.Clean(dir) {
		o.EnvFiles = slices.Concat(p.envFiles(o, home), own)
	}
	return o, nil
}

// namedFiles returns the paths in COMPOSE_FILE. Relative ones start at a directory.
func namedFiles(variables types.Mapping, dir string) (paths []string) {
	named := variables[consts.ComposeFilePath]
	if named == "" {
		return nil
	}

	for path := range strings.SplitSeq(named, cmp.Or(variables[consts.ComposePathSeparator], string(filepath.ListSeparator))) {
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		paths = append(paths, path)
	}
	return paths
}

func (p *conversion) isFile(path string) bool {
	info, err := p.computer.Stat(path)
	return err == nil && !info.IsDir()
}

// holds reports whether a file may belong to the project of a directory. For the current one, any file may, as in Compose.
func (p *conversion) holds(dir, file string) bool {
	abs := func(path string) string {
		path, _ = p.computer.Abs(path) // without a current directory, Read fails
		return path
	}
	below, err := filepath.Rel(abs(dir), abs(file))
	return abs(dir) == abs(".") || (err == nil && filepath.IsLocal(below) && p.isFile(file))
}
