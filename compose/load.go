package compose

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	loaderpaths "github.com/compose-spec/compose-go/v2/paths"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/internal/envfile"
	"starling.dev/starling/internal/textfile"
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

	name, err := p.projectName(o, details)
	if err != nil {
		return err
	}
	if p.vars.stored, err = readStore(ctx, o.Cluster, name); err != nil {
		return fmt.Errorf("read the stored variables: %w", err)
	}
	if err := p.readOuter(p.envFiles(o, p.dir)); err != nil {
		return err
	}
	details.Environment = p.vars.outer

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

		l.SetProjectName(name, name != "")
		if p.computer.IsPasted() {
			confine(l)
		}
	})
	if err != nil {
		return p.lines.locate(withoutValues(err))
	}

	services, _ := model["services"].(map[string]any)
	if err := p.expandPreStarts(name, services); err != nil {
		return err
	}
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
	dropProfiles(services, dependencies, o.run)

	p.source, err = loader.ModelToProject(model, options, details)
	if err != nil {
		return p.lines.locate(err)
	}
	p.vars.takeMarks(p.source)
	return cmp.Or(restoreDependencies(p.source, dependencies), p.readServiceFiles())
}

// projectName returns the name that the loader would choose, or "". The stored variables are found by it, and so can't be a part of it.
func (p *conversion) projectName(o Options, details types.ConfigDetails) (string, error) {
	if name := cmp.Or(o.Name, details.Environment[consts.ComposeProjectName]); name != "" {
		return name, nil
	}

	var top struct{ Name string }
	for _, file := range details.ConfigFiles {
		documents := yaml.NewDecoder(bytes.NewReader(file.Content))
		for documents.Decode(&top) == nil { // the last name counts, and the loader reports faults
		}
	}
	name, err := substitute(top.Name, func(name string) (string, bool) {
		if value, set := details.Environment[name]; set || hasOperator(top.Name, name, "-+") {
			return value, set
		}
		value := p.vars.supply(name, hasOperator(top.Name, name, "?"))
		return value, value != ""
	})
	if err != nil {
		return "", fmt.Errorf("name: %w", err)
	}
	return cmp.Or(loader.NormalizeProjectName(name), loader.NormalizeProjectName(filepath.Base(details.WorkingDir))), nil
}

// details reads the files that the options name, and their variables without the stored ones.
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

	p.vars.shell = details.Environment
	r, err := p.readVariables(p.vars.shell, p.envFiles(o, p.dir))
	if err != nil {
		return details, err
	}
	details.Environment = p.vars.shell.Clone().Merge(r.Values)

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

// readVariables reads env files that get no stored variables.
func (p *conversion) readVariables(outer types.Mapping, files []string) (*envfile.Reader, error) {
	r := p.envReader(outer.Resolve)
	return r, p.readAll(r, files)
}

func (p *conversion) envReader(outer func(string) (string, bool)) *envfile.Reader {
	return &envfile.Reader{Open: p.computer.Open, Values: map[string]string{}, Outer: outer, Origins: map[string]envfile.Origin{}}
}

func (p *conversion) readAll(r *envfile.Reader, files []string) error {
	for _, path := range files {
		if err := r.Read(path, p.shown(path)); err != nil {
			return err
		}
	}
	return nil
}

// markRead records that env files give variables to the Compose files.
func (p *conversion) markRead(files []string) {
	for _, path := range files {
		p.vars.read[p.envName(path)] = true
	}
}

// envName returns the name of an env file that is the same on each computer with the project, and from each directory.
func (p *conversion) envName(path string) string {
	path, _ = p.computer.Abs(path) // it has been read
	if name, err := filepath.Rel(p.dir, path); err == nil {
		path = name
	}
	return filepath.ToSlash(path)
}

// addLines records the variables that a reader has got from some files.
func (p *conversion) addLines(r *envfile.Reader, files []string, outer types.Mapping) {
	for _, path := range files {
		for name, from := range r.Origins {
			p.vars.inFiles[assignment{name, r.Values[name]}] = true
			if _, hidden := outer[name]; !hidden && from.File == p.shown(path) {
				from.File = p.envName(path)
				p.vars.lines[name] = line{from, r.Values[name]}
			}
		}
	}
	p.Notes = append(p.Notes, r.Warnings...)
}

// readOuter reads the project's env files. Their lines get the stored values of the variables that they lack.
func (p *conversion) readOuter(files []string) error {
	v := &p.vars
	v.dropBlanks()
	p.markRead(files)

	r := p.envReader(v.shell.Resolve)
	r.Fallback = func(name string, hasDefault bool) (string, bool) {
		if _, emptied := r.Values[name]; emptied {
			return "", false
		}
		return v.recall(name, hasDefault)
	}
	v.outer = v.shell
	if err := p.readAll(r, files); err != nil {
		return err
	}

	for name := range r.Values { // an earlier line may have named it
		delete(v.used, name)
		delete(v.kept, name)
		delete(v.absent, name)
	}
	p.addLines(r, files, nil)
	v.outer = v.shell.Clone().Merge(r.Values)
	return nil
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
		labels, err := p.readVariables(nil, s.LabelFiles)
		if err != nil {
			return fmt.Errorf("services.%s.label_file: %w", name, err)
		}
		p.Notes = append(p.Notes, labels.Warnings...)
		p.source.Services[name] = s
	}

	if !p.computer.IsPasted() {
		p.source, err = p.source.WithServicesLabelsResolved(false)
	}
	return withoutValues(err)
}

// environmentOf returns the variables of a service, and those of its files that it lacks.
func (p *conversion) environmentOf(s types.ServiceConfig) (types.MappingWithEquals, error) {
	own := s.Environment
	p.vars.passOn(s.Name, own)
	r := p.envReader(func(name string) (string, bool) {
		if text, ok := p.vars.outer[name]; ok {
			return p.vars.use(name, text), true
		}
		return value(own[name]), own[name] != nil
	})
	r.Values, r.Fallback = own.ToMapping(), p.vars.recall

	for _, f := range s.EnvFiles {
		read := r.Read
		if f.Format == "raw" {
			read = r.ReadRaw
		} else if f.Format != "" {
			return nil, fmt.Errorf("%q is not a format; write raw, or leave it out", f.Format)
		}

		r.Open = p.computer.Open
		if !f.Required {
			r.Open = p.openOptional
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
		if err != nil {
			p.vars.missingFiles[s.Name] = append(p.vars.missingFiles[s.Name], f.Path)
		}
	}

	for name := range r.Values {
		if _, isOwn := own[name]; !isOwn {
			from := r.Origins[name] // a raw file has none
			p.vars.origins[entry{s.Name, name}] = origin{Origin: from, isOpaque: true}
			for _, lacking := range from.Lacks {
				p.vars.absent[lacking], p.vars.unset[lacking] = true, true
			}
		}
	}
	p.Notes = append(p.Notes, r.Warnings...)
	return types.Mapping(r.Values).ToMappingWithEquals().OverrideBy(own), nil
}

// openOptional opens an env_file that is not required, and stores its text. If it is absent, the stored text counts.
func (p *conversion) openOptional(path string) (io.ReadCloser, error) {
	key := fileKey(p.envName(path))
	f, err := p.computer.Open(path)
	if err != nil {
		text, isStored := p.vars.stored.settings()[key]
		if !isStored || !(errors.Is(err, fs.ErrNotExist) || errors.Is(err, computer.ErrNotPasted)) {
			return nil, err
		}
		p.note("%s is absent, so its variables keep their stored values; an empty file removes them", p.shown(path))
		return io.NopCloser(strings.NewReader(text)), nil
	}
	defer f.Close()

	data, err := textfile.Read(p.shown(path), f, envfile.MaxSize)
	if err != nil {
		return nil, err
	}
	p.vars.settings[key], _ = textfile.DecodeUnchecked(path, data) // the reader reports the fault
	return io.NopCloser(bytes.NewReader(data)), nil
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
