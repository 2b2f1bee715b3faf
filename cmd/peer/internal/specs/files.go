package specs

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/takeover"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/compose"
	"starling.dev/starling/internal/textfile"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/secret"
)

// readEdits returns the specs in the files, and the edits that apply them.
func readEdits(ctx context.Context, c *command.Parts, s sources) ([]specFile, []*apiv1.Edit, error) {
	s.compose.Adoption = takeover.Finished(c.Conn.Peer())
	specs, edits, project, err := readProject(ctx, c, s)
	for _, e := range edits {
		if project != nil {
			e.Seen = project.Seen[client.KeyOf(e.GetKey())]
		}
	}
	return specs, edits, err
}

// readProject is like readEdits, and also returns the Compose project, which may be nil.
func readProject(ctx context.Context, c *command.Parts, s sources) ([]specFile, []*apiv1.Edit, *compose.Project, error) {
	if c.Term.HasTerminal() {
		s.compose.Ask = func(name string) (string, error) {
			fmt.Fprintf(c.Term.Errs, "Value of %s: ", name)
			line, err := bufio.NewReader(c.Term.Input(ctx)).ReadString('\n')
			return strings.TrimSpace(line), err
		}
	}
	specs, project, err := readSpecs(ctx, c, s)
	if err != nil || project == nil {
		return specs, applyEdits(specs), nil, err
	}
	specs, edits, err := projectEdits(ctx, c.Conn.Peer(), project, specs, s.prune)
	if err == nil { // they describe a conversion that takes effect
		remarks(c.Term, project.Omitted, project.Notes)
	}
	return specs, edits, project, err
}

// projectEdits adds a project's objects to some specs. It also returns the edits that apply them all, and delete the pruned ones.
func projectEdits(
	ctx context.Context, peer *client.Client, project *compose.Project, specs []specFile, prune bool,
) ([]specFile, []*apiv1.Edit, error) {
	gone, err := project.Track(ctx, peer, prune)
	written := map[api.Key]bool{} // a spec takes precedence
	for _, s := range specs {
		written[s.Key] = true
	}
	for _, key := range project.Keys() {
		if !written[key] {
			specs = append(specs, specFile{Spec: api.Spec{Key: key, Fields: project.Objects[key]}, isConverted: true})
		}
	}
	gone = slices.DeleteFunc(gone, func(key api.Key) bool { return written[key] || project.Objects[key] != nil })
	return specs, append(applyEdits(specs), deleteEdits(gone)...), err
}

// remarks prints the settings of Compose files that have no effect, and the notes about them.
func remarks(t *terminal.Terminal, omitted, notes []string) {
	for _, text := range omitted {
		t.Say("left out: %s", text)
	}
	for _, text := range notes {
		t.Say("note: %s", text)
	}
}

// specFile is a document with the name of its file.
type specFile struct {
	api.Spec
	file string
	// inFork means that -n or --project has sent it to a fork.
	inFork bool
	// isConverted means that it comes from Compose files.
	isConverted bool
}

// source returns the origin of the values in a secret's spec, or "" for another spec. A project's variables stay if an apply lacks them.
func (s specFile) source() secret.Source {
	switch {
	case !secret.Is(s.Key), s.isConverted && s.Key.Name == secret.Variables:
		return ""
	case s.isConverted:
		return secret.AllValues
	}
	return secret.FromSpec
}

// readSpecs reads the documents in files, in directories, and in the standard input for "-". It fails if an
// object occurs twice, because it would be unclear which one applies.
func readSpecs(ctx context.Context, c *command.Parts, from sources) ([]specFile, *compose.Project, error) {
	if len(from.files) == 0 {
		return nil, nil, errors.New("name a file with -f, a directory, or - for the standard input")
	}
	var files []rawFile
	for _, name := range from.files {
		list, err := filesOf(name)
		if err != nil {
			return nil, nil, err
		}
		for _, file := range list {
			f, err := terminal.Interruptible(ctx, func() (rawFile, error) { return readFile(c.Term, file) })
			if err != nil {
				return nil, nil, err
			}
			if file == name && file != terminal.StdinName && compose.Is(f.data) {
				from.compose.Files = append(from.compose.Files, file)
				continue
			}
			files = append(files, f)
		}
	}
	if err := from.nameProject(c.Keys.GivenNamespace()); err != nil {
		return nil, nil, err
	}
	to := placement{keys: c.Keys, conn: c.Conn, say: c.Term.Say, namespace: c.Keys.NamespaceOfNames()}
	if from.compose.Name != "" && len(from.compose.Files) > 0 {
		to.project = compose.Namespace(from.compose.Name)
	}
	specs, err := terminal.Interruptible(ctx, func() ([]specFile, error) { return parseFiles(ctx, to, files) })
	if err != nil {
		return nil, nil, err
	}

	notePlaced(c, specs)
	for _, s := range specs {
		from.compose.Beside = append(from.compose.Beside, s.Spec)
	}

	showLoaderWarnings(c.Term.Errs)
	from.compose.Cluster = c.Conn.Peer()
	project, err := from.project(ctx)
	if err == nil && project != nil {
		c.Term.Warn(to.warnings(specs, project.Namespace))
	}
	return specs, project, err
}

// rawFile is the content of a file, with the name to show for it.
type rawFile struct {
	shown string
	data  []byte
}

func readFile(t *terminal.Terminal, file string) (f rawFile, err error) {
	f.shown = "standard input"
	from := t.In
	if file != terminal.StdinName {
		opened, err := os.Open(file)
		if err != nil {
			return f, fmt.Errorf("read specs: %w", err)
		}
		defer opened.Close()
		f.shown, from = file, opened
	}
	if terminal.IsTerminal(from) {
		defer t.Meter.Hold()()
	}

	f.data, err = textfile.Read(f.shown, from, textfile.MaxSpecs)
	if err != nil {
		return f, fmt.Errorf("read specs: %w", err)
	}
	return f, nil
}

// kindsFor returns the kinds that files use. It asks the peer only if the files use a kind that is neither
// built in nor defined by them.
func kindsFor(ctx context.Context, r *command.Resolver, files ...api.File) *api.Catalog {
	defined := func(c *api.Catalog) *api.Catalog {
		for _, f := range files {
			c = c.ExtendFrom(f)
		}
		return c
	}
	known := defined(kinds.Catalog())
	for _, f := range files {
		if known.Lacks(f) {
			if all, err := r.Catalog(ctx); err == nil {
				return defined(all)
			}
		}
	}
	return known
}

// parseFiles returns the specs of some files, each with the key of its object.
func parseFiles(ctx context.Context, to placement, files []rawFile) (specs []specFile, err error) {
	read := make([]api.File, len(files))
	for i, f := range files {
		read[i] = api.ReadYAML(f.shown, f.data)
	}

	kinds := kindsFor(ctx, to.keys, read...)
	for i, f := range files {
		parsed, err := kinds.Specs(read[i])
		if err != nil {
			return nil, err
		}
		for _, p := range parsed {
			specs = append(specs, specFile{Spec: p, file: f.shown})
		}
	}
	if specs, err = to.placeAll(ctx, kinds, specs); err != nil {
		return nil, err
	}

	definedIn := map[api.Key]string{}
	for _, s := range specs {
		if other, twice := definedIn[s.Key]; twice {
			return nil, fmt.Errorf("%s is defined in both %s and %s; remove one of them", s.Key, other, s.file)
		}
		definedIn[s.Key] = s.file
	}
	return specs, nil
}

// filesOf returns the YAML and JSON files of a directory, sorted by name. For any other file, it returns that file.
func filesOf(name string) ([]string, error) {
	if name == terminal.StdinName {
		return []string{name}, nil
	}
	info, err := os.Stat(name)
	if err != nil {
		return nil, fmt.Errorf("read specs: %w", err)
	}
	if !info.IsDir() {
		return []string{name}, nil
	}
	entries, err := os.ReadDir(name)
	if err != nil {
		return nil, fmt.Errorf("read specs: %w", err)
	}
	var files []string
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); !e.IsDir() && slices.Contains([]string{".yaml", ".yml", ".json"}, ext) {
			files = append(files, filepath.Join(name, e.Name()))
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("read specs: there is no .yaml, .yml or .json file in %s", name)
	}
	return files, nil
}

// applyEdits returns an edit per spec, which replaces the object's whole spec.
func applyEdits(specs []specFile) []*apiv1.Edit {
	var edits []*apiv1.Edit
	for _, s := range specs {
		edits = append(edits, &apiv1.Edit{
			Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(s.Key), Fields: s.Fields, ValuesAre: string(s.source()),
		})
	}
	return edits
}

// noteOf returns the author's note: that of the flag, or else those of the documents.
func noteOf(flag string, specs []specFile) string {
	var notes []string
	for _, s := range specs {
		if s.Note != "" && !slices.Contains(notes, s.Note) {
			notes = append(notes, s.Note)
		}
	}
	return cmp.Or(flag, strings.Join(notes, "; "))
}

// located adds the places in the files to the problems of an invalid spec. The further lines of another error are no such problems,
// and a quote of the file might show a password.
func located(err error, specs []specFile) error {
	said := (*api.Error)(nil)
	if err = client.AsError(err); !errors.As(err, &said) || said.Code != api.SpecInvalid {
		return err
	}
	for _, s := range specs {
		if len(specs) == 1 || said.Object == s.Key {
			found := *said
			found.Problems = s.Locate(said.Problems)
			return &found
		}
	}
	return err
}
