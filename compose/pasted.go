package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/compose/internal/computer"
)

// The file names of pasted texts.
const pastedFile, pastedEnv = "compose.yaml", ".env"

// unnamed stands for the name of a pasted project that has none, since the loader needs one.
const unnamed = "unnamed_pasted_project"

// ReadText is like [Read] for the texts of a Compose file and of its .env, which may be empty. It reads no file or variable of this
// computer, and refuses settings that need one. Of the options, it uses Name, Profiles, Without and Adoption.
func ReadText(ctx context.Context, text, env string, o Options) (*Project, error) {
	if !Is([]byte(text)) {
		return nil, errors.New("the text is not a Compose file, which lists its containers below `services:`")
	}

	o = Options{
		Name: o.Name, Profiles: o.Profiles, Without: o.Without, Adoption: o.Adoption,
		Files: []string{pastedFile}, Environment: []string{"PWD=."},
	}
	texts := map[string]string{pastedFile: text}
	if env != "" {
		texts[pastedEnv], o.EnvFiles = env, []string{pastedEnv}
	}

	project, err := readFrom(ctx, computer.Pasted(texts), o)
	if errors.Is(err, computer.ErrNotPasted) {
		return nil, fmt.Errorf("%w\nFor a project with more files, run `peer deploy` in its directory", err)
	}
	return project, err
}

// confine keeps the loader, which knows no [computer.Access], from opening files. Its later steps that do so, for paths and for
// labels, are not taken for pasted text.
func confine(l *loader.Options) {
	l.SkipInclude = true // it opens files of variables without asking a resource loader
	l.ResourceLoaders = []loader.ResourceLoader{noFiles{}}

	if _, explicit := l.GetProjectName(); !explicit {
		l.SetProjectName(unnamed, false)
	}
}

// noFiles claims every file that the loader asks for, and refuses it.
type noFiles struct{}

func (noFiles) Accept(string) bool { return true }
func (noFiles) Dir(string) string  { return "." }

func (noFiles) Load(_ context.Context, path string) (string, error) {
	return "", computer.NotPasted(path)
}

// checkPasted reports what the confined loader has skipped.
func checkPasted(model map[string]any) error {
	if included, _ := model["include"].([]any); len(included) > 0 {
		return fmt.Errorf("include: %w", computer.NotPasted("the other file"))
	}
	if model["name"] == unnamed {
		return errors.New("the project has no name; give it one")
	}
	return nil
}

// refuseUnpasted refuses a setting that needs a path of the computer.
func (p place) refuseUnpasted(field, path string) {
	p.of.errs = append(p.of.errs, fmt.Errorf("%s.%s: %w", p.path, field, computer.NotPasted(path)))
}

// mountPasted converts a relative bind mount of pasted text. A directory for data becomes an empty volume, like one that Docker
// creates. A mount that is of no use without its content is refused.
func (s *service) mountPasted(at, name string, v types.ServiceVolumeConfig) {
	s.out[at+"volume"], s.out[at+"fromImage"] = s.declare(name, name), "false"

	isFile := path.Ext(name) != "" || strings.HasSuffix(name, "file") // as Caddyfile
	if isFile || isAbsolute(v.Source) || !s.written(slashed(v.Source), name) {
		s.refuseUnpasted("volumes", cmp.Or(v.Source, "the source of "+v.Target))
		return
	}
	s.note("%s becomes %s, which gets no files from this computer", v.Source, s.key("Volume", name))
}
