package specs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// EditCommand returns `peer edit`.
func EditCommand(c *command.Parts) *cobra.Command {
	var note string
	cmd := &cobra.Command{
		Use: "edit OBJ", Short: "Change an object in an editor",
		Long: "Change an object in $VISUAL, $EDITOR, or vi. If there are errors, the editor opens again and shows them. If the\n" +
			"object was changed in the meantime, nothing is overwritten.",
		Example:           "  peer edit web",
		Args:              command.ObjectArgs(1, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.Keys.OneObject(cmd.Context(), args)
			if err != nil {
				return err
			}
			e, err := newEditing(cmd.Context(), c, client.KeyOf(key))
			if err != nil {
				return err
			}
			e.note = note
			return e.run(cmd.Context())
		},
	}
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	c.AddYesFlag(cmd)
	return cmd
}

// editing is an object that is open in an editor.
type editing struct {
	c    *command.Parts
	key  api.Key
	base string // the change that the text is based on
	note string
	file string // the temporary file with the text
}

// newEditing writes the object to a temporary file.
func newEditing(ctx context.Context, c *command.Parts, key api.Key) (*editing, error) {
	base, err := headOf(ctx, c.Conn, key)
	if err != nil {
		return nil, err
	}
	o, err := c.Conn.GetOne(ctx, client.KeyTo(key))
	if err != nil {
		return nil, err
	}
	f, err := os.CreateTemp("", "peer-"+key.Name+"-*.yaml")
	if err != nil {
		return nil, fmt.Errorf("create a file to edit: %w", err)
	}
	_, err = f.WriteString(text.ObjectYAML(o))
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("write the file to edit: %w", err)
	}
	return &editing{c: c, key: key, base: base, file: f.Name()}, nil
}

// headOf returns the latest change of the object. It has to be called before the object is read: a change in
// between then leads to a conflict, and is not overwritten.
func headOf(ctx context.Context, c *command.Connection, key api.Key) (string, error) {
	got, err := c.Peer().History(ctx, &apiv1.HistoryRequest{Key: client.KeyTo(key)})
	if err != nil {
		return "", err
	}
	base := ""
	for _, e := range got.GetEntries() {
		if e.GetCurrent() {
			base = e.GetChange()
		}
	}
	return base, nil
}

// run opens the editor until the text is valid, unchanged or empty. If it fails, it keeps the text, and the
// error says where.
func (e *editing) run(ctx context.Context) error {
	problem := error(nil)
	for {
		before, after, err := e.open(ctx)
		if err != nil {
			return fmt.Errorf("%w\nyour text is kept in %s", err, e.file)
		}
		same := bytes.Equal(before, after) || len(bytes.TrimSpace(withoutLines(after, "#"))) == 0
		if same && problem == nil {
			e.c.Term.Say("nothing was changed")
			return os.Remove(e.file)
		}
		if same {
			return fmt.Errorf("%w\nyour text is kept in %s", problem, e.file)
		}
		body := withoutLines(after, problemMark)
		if problem = e.apply(ctx, body); problem == nil {
			return os.Remove(e.file)
		}
		if api.CodeOf(problem) != api.SpecInvalid {
			return fmt.Errorf("%w\nyour text is kept in %s", problem, e.file)
		}
		if err := os.WriteFile(e.file, annotate(body, problem), 0o600); err != nil {
			return fmt.Errorf("write the file to edit: %w", err)
		}
	}
}

// open runs the editor, which may be a command with arguments. It returns the text before and after.
func (e *editing) open(ctx context.Context) (before, after []byte, err error) {
	if before, err = os.ReadFile(e.file); err != nil {
		return nil, nil, fmt.Errorf("read the edited file: %w", err)
	}
	editor := cmp.Or(e.c.Env("VISUAL"), e.c.Env("EDITOR"), terminal.DefaultEditor)
	cmd := terminal.EditorCommand(ctx, editor, e.file)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = e.c.Term.In, e.c.Term.RawOut, e.c.Term.RawErrs
	if err := cmd.Run(); err != nil {
		return nil, nil, fmt.Errorf("run the editor %q: %w", editor, err)
	}
	if after, err = os.ReadFile(e.file); err != nil {
		return nil, nil, fmt.Errorf("read the edited file: %w", err)
	}
	return before, after, nil
}

func (e *editing) apply(ctx context.Context, edited []byte) error {
	read := api.ReadYAML(e.file, edited)
	specs, err := kindsFor(ctx, e.c.Keys, read).Specs(read)
	if err != nil {
		return err
	}
	if len(specs) != 1 || specs[0].Key != e.key {
		return &api.Error{Code: api.SpecInvalid, Message: fmt.Sprintf("the text must describe %s and nothing else", e.key)}
	}
	file := []specFile{{Spec: specs[0], file: e.file}}
	edit := applyEdits(file)[0]
	edit.BaseRev, edit.MustExist = e.base, true
	return located(e.c.Change(ctx, noteOf(e.note, file), edit), file)
}

// problemMark begins the lines that describe problems of the text.
const problemMark = "#! "

// annotate puts the problem above the text. It adjusts line numbers, so that they match what the editor shows.
func annotate(body []byte, problem error) []byte {
	said := (*api.Error)(nil)
	if errors.As(problem, &said) {
		moved := *said
		moved.Problems = slices.Clone(said.Problems)
		for i := range moved.Problems {
			if at := &moved.Problems[i].At; !at.IsZero() {
				at.Line += strings.Count(problem.Error(), "\n") + 1
			}
		}
		problem = &moved
	}
	var b bytes.Buffer
	for line := range strings.Lines(problem.Error()) {
		b.WriteString(problemMark + strings.TrimSuffix(line, "\n") + "\n")
	}
	b.Write(body)
	return b.Bytes()
}

// withoutLines returns text without the lines that begin with prefix.
func withoutLines(text []byte, prefix string) (rest []byte) {
	for line := range bytes.Lines(text) {
		if !bytes.HasPrefix(line, []byte(prefix)) {
			rest = append(rest, line...)
		}
	}
	return rest
}
