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
// none. If the first file is in another directory, the .env of both count, as in Compose. An exported COMPOSE_FILE must not lead out of
// another directory than the current one, since it may be meant for another project.
func (o Options) In(dir string) (Options, error) {
	p := newConversion(computer.Local())
	own := p.envFiles(o, dir)
	variables, err := p.readVariables(types.NewMapping(o.Environment), own)
	if err != nil { // Read reports it, and the .env beside a mere Dockerfile may have another format
		variables = types.NewMapping(o.Environment)
	}

	named := variables[consts.ComposeFilePath]
	if named == "" {
		o.Files = Find(dir)
		return o, nil
	}

	o.Files = nil
	for file := range strings.SplitSeq(named, cmp.Or(variables[consts.ComposePathSeparator], string(filepath.ListSeparator))) {
		path := file
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, file)
		}
		if info, err := p.computer.Stat(path); err != nil || info.IsDir() {
			return o, fmt.Errorf("%s names %q, which is no file; correct the variable, or name the files with -f", consts.ComposeFilePath, file)
		}
		o.Files = append(o.Files, path)
	}
	if types.NewMapping(o.Environment)[consts.ComposeFilePath] != "" && !p.holds(dir, o.Files[0]) {
		return o, fmt.Errorf("%s names %s, which is not in %s; unset the variable, or name no directory",
			consts.ComposeFilePath, o.Files[0], dir)
	}
	if home := filepath.Dir(o.Files[0]); len(o.EnvFiles) == 0 && home != filepath.Clean(dir) {
		o.EnvFiles = slices.Concat(p.envFiles(o, home), own)
	}
	return o, nil
}

// holds reports whether a file may belong to the project of a directory. For the current one, any file may, as in Compose.
func (p *conversion) holds(dir, file string) bool {
	abs := func(path string) string {
		path, _ = p.computer.Abs(path) // without a current directory, Read fails
		return path
	}
	below, err := filepath.Rel(abs(dir), abs(file))
	return abs(dir) == abs(".") || (err == nil && filepath.IsLocal(below))
}
