package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	loaderpaths "github.com/compose-spec/compose-go/v2/paths"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/internal/spec/envfile"
)

// maxServices is the maximum number of services in a project.
const maxServices = 500

// load reads the files as Docker Compose does. It takes the loader's steps one by one, so that every file is checked
// before the loader gets it, and because the loader's own search for cycles takes exponential time.
func (p *conversion) load(ctx context.Context, o Options) error {
	details, err := p.details(o)
	if err != nil {
		return err
	}

	name := cmp.Or(o.Name, details.Environment[consts.ComposeProjectName])
	if name != "" {
		details.Environment[consts.ComposeProjectName] = name
	}
	p.vars.stored = p.vars.storedIn(ctx, o.Cluster, details.Environment)

	profiles := o.Profiles
	if len(profiles) == 0 {
		profiles = strings.Split(strings.ReplaceAll(details.Environment[consts.ComposeProfiles], " ", ""), ",")
	}

	var options *loader.Options
	model, err := loader.LoadModelWithContext(ctx, details, func(l *loader.Options) {
		options = l
		l.Interpolate.Substitute = p.vars.substitute
		l.Interpolate.TypeCastMapping = p.vars.markingCasts(l.Interpolate.TypeCastMapping)
		l.Profiles, l.SkipResolveEnvironment, l.SkipResolveLabels = profiles, true, true
		l.ResolvePaths = false // until markSources has seen them

		if name != "" {
			l.SetProjectName(name, true)
		} else {
			l.SetProjectName(loader.NormalizeProjectName(filepath.Base(details.WorkingDir)), false)
		}
		if p.computer.IsPasted() {
			confine(l)
		}
	})
	if err != nil {
		return p.lines.locate(withoutValues(err))
	}

	services, _ := model["services"].(map[string]any)
	if len(services) > maxServices {
		return fmt.Errorf("the project has %d services, and the limit is %d; split it", len(services), maxServices)
	}
	markSources(services)
	if p.computer.IsPasted() {
		err = checkPasted(model)
	} else {
		err = loaderpaths.ResolveRelativePaths(model, details.WorkingDir, nil)
	}
	if err != nil {
		return err
	}
	dependencies, err := takeDependencies(services)
	if err != nil {
		return err
	}

	p.source, err = loader.ModelToProject(model, options, details)
	if err != nil {
		return p.lines.locate(err)
	}
	p.vars.takeMarks(p.source)
	return cmp.Or(restoreDependencies(p.source, dependencies), p.readServiceFiles())
}

// details reads the variables and the files that the options name.
func (p *conversion) details(o Options) (details types.ConfigDetails, err error) {
	if len(o.Files) == 0 {
		return details, errors.New("name a Compose file")
	}
	first, err := p.computer.Abs(o.Files[0])
	if err != nil {
		return details, err
	}
	details.WorkingDir, details.Environment = filepath.Dir(first), types.NewMapping(o.Environment)
	p.dir = details.WorkingDir
	if isWindowsPath(p.dir) && !isWindowsPath(details.Environment["PWD"]) { // its own shells don't set the variable
		details.Environment["PWD"], _ = p.computer.Abs(".")
	}

	details.Environment, err = p.readVariables(details.Environment, p.envFiles(o, p.dir))
	if err != nil {
		return details, err
	}

	p.lines = settingLines{}
	check := inspection{conversion: p, seen: map[string]bool{}}
	for _, file := range o.Files {
		path, _ := p.computer.Abs(file) // it has worked above
		content, err := check.file(path, p.dir, details.Environment)
		if err != nil {
			return details, err
		}
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: path, Content: content})
	}
	return details, nil
}

// envFiles returns the files of variables that the options name, or else the .env of a directory.
func (p *conversion) envFiles(o Options, dir string) []string {
	disabled, _ := strconv.ParseBool(p.computer.Getenv(consts.ComposeDisableDefaultEnvFile))
	if len(o.EnvFiles) > 0 || disabled {
		return o.EnvFiles
	}
	return defaultEnvFile(p.computer, dir)
}

// defaultEnvFile returns the .env of a directory, if it has one.
func defaultEnvFile(from computer.Access, dir string) []string {
	path := filepath.Join(dir, ".env")
	if info, err := from.Stat(path); err != nil || info.IsDir() {
		return nil
	}
	return []string{path}
}

// shown returns the name of a file for messages.
func (p *conversion) shown(path string) string {
	if name, err := filepath.Rel(p.dir, path); err == nil && filepath.IsLocal(name) {
		return name
	}
	return path
}

// readVariables returns the outer variables, and those of the files that they lack.
func (p *conversion) readVariables(outer types.Mapping, files []string) (types.Mapping, error) {
	r := envfile.Reader{Open: p.computer.Open, Values: map[string]string{}, Outer: outer.Resolve, Lacks: map[string][]string{}}
	for _, path := range files {
		if err := r.Read(path, p.shown(path)); err != nil {
			return nil, err
		}
	}

	for name, lacks := range r.Lacks {
		if _, overridden := outer[name]; !overridden {
			p.vars.lacks[name] = lacks
		}
	}
	p.Notes = append(p.Notes, r.Warnings...)
	return outer.Clone().Merge(r.Values), nil
}

// readServiceFiles adds the content of env_file and label_file to the selected services.
func (p *conversion) readServiceFiles() (err error) {
	for _, name := range p.source.ServiceNames() {
		s := p.source.Services[name]
		if s.Environment, err = p.environmentOf(s); err != nil {
			return fmt.Errorf("services.%s.env_file: %w", name, err)
		}
		if p.computer.IsPasted() && len(s.LabelFiles) > 0 {
			return fmt.Errorf("services.%s.label_file: %w", name, computer.NotPasted("the file of labels"))
		}
		if _, err := p.readVariables(nil, s.LabelFiles); err != nil {
			return fmt.Errorf("services.%s.label_file: %w", name, err)
		}
		p.source.Services[name] = s
	}

	if !p.computer.IsPasted() {
		p.source, err = p.source.WithServicesLabelsResolved(false)
	}
	return withoutValues(err)
}

// environmentOf returns the variables of a service, and those of its files that it lacks.
func (p *conversion) environmentOf(s types.ServiceConfig) (types.MappingWithEquals, error) {
	own := s.Environment.Resolve(p.source.Environment.Resolve)
	p.vars.passOn(s.Name, own, p.source.Environment)
	r := envfile.Reader{Open: p.computer.Open, Values: own.ToMapping(), Fallback: p.vars.recall, Lacks: map[string][]string{}}
	r.Outer = func(name string) (string, bool) {
		if text, ok := p.outerVariable(name); ok {
			return text, true
		}
		return value(own[name]), own[name] != nil
	}

	for _, f := range s.EnvFiles {
		read := r.Read
		if f.Format == "raw" {
			read = r.ReadRaw
		} else if f.Format != "" {
			return nil, fmt.Errorf("%q is not a format; write raw, or leave it out", f.Format)
		}

		err := read(f.Path, p.shown(f.Path))
		if !bool(f.Required) && errors.Is(err, computer.ErrNotPasted) {
			place{p, "services." + s.Name}.omit("env_file", "%v", err)
			continue
		}
		if errors.Is(err, computer.ErrNotPasted) && filepath.Clean(f.Path) == pastedEnv {
			return nil, errors.New(".env was not pasted; paste its text too, or remove the setting")
		}
		if err != nil && (bool(f.Required) || !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
	}

	for name, lacks := range r.Lacks {
		if _, isOwn := own[name]; !isOwn {
			p.vars.lacks[s.Name+"."+name] = lacks
		}
	}
	p.Notes = append(p.Notes, r.Warnings...)
	return types.Mapping(r.Values).ToMappingWithEquals().OverrideBy(own), nil
}

// withoutValues removes the line that the loader quotes when it can't parse the .env of an included file, or a file of
// labels. Such an error has no type.
func withoutValues(err error) error {
	if err == nil {
		return nil
	}

	if rest, ok := strings.CutPrefix(err.Error(), "failed to read "); ok {
		file, _, _ := strings.Cut(rest, ": ")
		return fmt.Errorf("%s can't be read; write lines of the form NAME=VALUE, and save it as UTF-8", file)
	}
	return err
}
