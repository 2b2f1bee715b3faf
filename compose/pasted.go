package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/internal/lazy"
)

// The file names of pasted texts.
const pastedFile, pastedEnv = "compose.yaml", ".env"

// unnamed stands for the name of a pasted project that has none, since the loader needs one.
const unnamed = "unnamed_pasted_project"

// withFiles is the remedy for pasted text that needs a file.
const withFiles = "Pasted text reads no file of this computer. Run `peer deploy` in the project's directory."

// ReadText is like [Read] for the texts of a Compose file and of its .env, which may be empty. It reads no file or variable of this
// computer, and refuses settings that need one. Of the options, it uses Name, Profiles, Without, Cluster and Adoption.
func ReadText(ctx context.Context, text, env string, o Options) (*Project, error) {
	if !Is([]byte(text)) {
		return nil, errors.New("the text is not a Compose file, which lists its containers below `services:`")
	}

	o = Options{
		Name: o.Name, Profiles: o.Profiles, Without: o.Without, Cluster: o.Cluster, Adoption: o.Adoption,
		Files: []string{pastedFile}, Environment: []string{"PWD=."},
	}
	texts := map[string]string{pastedFile: text}
	if env != "" {
		texts[pastedEnv], o.EnvFiles = env, []string{pastedEnv}
	}

	project, err := readFrom(ctx, computer.Pasted(texts), o)
	if errors.Is(err, computer.ErrNotPasted) {
		return nil, fmt.Errorf("%w\n%s", err, withFiles)
	}
	if err == nil && len(project.Services) == 0 {
		return nil, errors.New("no service is selected; add one to the file, or name its profile")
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

// checkPasted reports the settings that the confined loader has skipped.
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

// contentTarget matches the target of a file, or of a directory such as conf.d. A hidden directory or a version does not match.
var contentTarget = lazy.Regexp(`[^/]\.[a-z]+/?$`)

// mountPasted converts a relative bind mount of pasted text. A directory for data becomes an empty volume, like one that Docker
// creates. A mount that is of no use without its content is refused.
func (s *service) mountPasted(at, name string, v types.ServiceVolumeConfig) {
	if s.rootOf(name) != name {
		s.mountPart(at, name)
	} else {
		s.out[at+"volume"], s.out[at+"fromImage"] = s.declare(name, name), "false"
	}

	source := cmp.Or(v.Source, "the source of "+v.Target)
	if !s.written(slashed(v.Source), name) || contentTarget().MatchString(v.Target) {
		s.refuseUnpasted("volumes", source)
		return
	}
	if path.Ext(name) != "" || strings.HasSuffix(name, "file") || isAbsolute(v.Source) { // as .env, Caddyfile or ~/music
		const problem = "%s.volumes: %w; if it is a directory that may begin empty, use a named volume"
		s.errs = append(s.errs, fmt.Errorf(problem, s.path, computer.NotPasted(source)))
		return
	}

	s.unread[s.out.String(at+"volume")] = v.Source
	s.note("%s becomes %s, which gets no files from this computer", v.Source, s.key("Volume", s.rootOf(name)))
}

// keepUnread keeps the owner and mode of the directories that pasted text can't read. It fails if one was deployed with files.
func (p *Project) keepUnread(ctx context.Context, c Cluster) error {
	if len(p.unread) == 0 {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(p.Services)) {
		s := p.Services[name]
		deployed, err := get(ctx, c, s.Workload)
		if err != nil {
			return err
		}

		f, old, mounts := p.Objects[s.Workload], api.Fields(deployed.GetFields()), s.Container+".mounts"
		for _, mount := range f.Keys(mounts) {
			at := api.Child(mounts, mount) + "."
			source, unread := p.unread[f.String(at+"volume")]
			switch {
			case !unread:
			case old.Has(at+"config") || old.Has(at+"secret"):
				return fmt.Errorf("%s gets files from %s, and would no longer get them\n%s", s.Workload, source, withFiles)
			case old.Has(at+"attributes") && old[at+"volume"] == f[at+"volume"]:
				f[at+"attributes"] = old[at+"attributes"]
			}
		}
	}
	return nil
}
