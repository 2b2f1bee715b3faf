package compose

import (
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/internal/envfile"
)

// copyMark is the extension that says whether a project runs under another name than its own. No file can set it.
const copyMark = "starling-copy"

// markCopy marks a project with shared networks that runs under another name than its own. Staging must not find production's names.
func (s *service) markCopy() {
	if s.lines == nil { // a scratch conversion has not read the files
		return
	}
	if len(sharedNetworks(s.source, s.original())) > 0 && !slices.Contains(s.ownNames(), s.source.Name) {
		if s.source.Extensions == nil {
			s.source.Extensions = types.Extensions{}
		}
		s.source.Extensions[copyMark] = true
	}
	if s.source.Extensions[copyMark] == true {
		s.Project.note("%s is not the name that the files give the project, so it counts as a copy, and shares no names with other "+
			"projects; write SERVICE.PROJECT, with x-admit there, or set `name: %[1]s` in the file", s.source.Name)
	}
}

// ownNames returns the names that a project may have by its files alone: from .env, from `name`, or from its directory.
func (p *conversion) ownNames() (names []string) {
	env := envfile.Reader{Open: p.computer.Open, Values: map[string]string{}}
	env.Outer = p.source.Environment.Resolve
	for _, path := range defaultEnvFile(p.computer, p.dir) {
		if err := env.Read(path, path); err == nil && env.Values[consts.ComposeProjectName] != "" {
			return []string{env.Values[consts.ComposeProjectName]}
		}
	}

	for _, place := range p.lines[".name"] {
		if name := p.nameIn(place[:strings.LastIndexByte(place, ':')]); name != "" {
			names = append(names, name)
		}
	}
	switch {
	case len(names) == 0 && p.computer.IsPasted(): // it has no directory
		return []string{p.source.Name}
	case len(names) == 0 || p.lines[".include"] != nil: // the name in an included file does not count
		return append(names, loader.NormalizeProjectName(filepath.Base(p.dir)))
	}
	return names
}

// nameIn returns the project's name in a file, or "". The loader has reported the faults of the file.
func (p *conversion) nameIn(path string) string {
	if !filepath.IsAbs(path) {
		path = filepath.Join(p.dir, path)
	}
	file, err := p.computer.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()

	var top struct{ Name string }
	if yaml.NewDecoder(io.LimitReader(file, maxFile)).Decode(&top) != nil {
		return ""
	}
	variables := p.source.Environment.Clone()
	delete(variables, consts.ComposeProjectName) // it holds the name in question
	name, _ := template.SubstituteWithOptions(top.Name, variables.Resolve, template.WithoutLogging)
	return loader.NormalizeProjectName(name)
}
