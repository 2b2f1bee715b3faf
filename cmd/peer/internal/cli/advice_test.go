package cli

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/token"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/mattn/go-shellwords"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"starling.dev/starling/test/lint"
	"starling.dev/starling/test/manual"
)

var loadSource = sync.OnceValues(func() (*lint.Tree, error) { return lint.Load(os.DirFS("../../../..")) })

func sourceTree(t *testing.T) *lint.Tree {
	t.Helper()
	tree, err := loadSource()
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// wholeRoot returns the root command with the commands that cobra adds.
func wholeRoot() *cobra.Command {
	root := rootCommand(quiet(func(string) string { return "" }))
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	root.InitDefaultVersionFlag()
	return root
}

// suggestion is a command line, without the program's name.
type suggestion struct {
	line string
	// inProse says that the line may only name a command or a flag, without the arguments.
	inProse bool
}

// computed replaces the parts of a line that the program or the shell fills in.
const computed = "COMPUTED"

var (
	quotedCommand = regexp.MustCompile("(?:`|<code>)(?:sudo |[^`\n]+ \\| )?peer ([^`<]*)")
	shellCommand  = regexp.MustCompile(`(?m)(?:^\s*|\$\(|[|&;] )(?:\w+=\S+ )*(?:sudo )?(?:bin/)?peer `)
	filledIn      = regexp.MustCompile(`%(\[\d\])?[sdvq]|\$\([^)]*\)|\$\{[^}]*\}|\$\w+|…`)
	placeholder   = regexp.MustCompile(`\b[A-Z]+\b|` + computed)
)

func inProse(text string) (list []suggestion) {
	for _, m := range quotedCommand.FindAllStringSubmatch(strings.ReplaceAll(text, `\|`, "|"), -1) {
		list = append(list, suggestion{m[1], true})
	}
	return list
}

func inShell(text string) (list []suggestion) {
	text = strings.ReplaceAll(text, "\\\n", " ")
	for _, at := range shellCommand.FindAllStringIndex(text, -1) {
		line, _, _ := strings.Cut(text[at[1]:], "\n")
		line, _, _ = strings.Cut(line, " #")
		if strings.HasPrefix(text[at[0]:], "$(") {
			line, _, _ = strings.Cut(line, ")")
		}
		list = append(list, suggestion{line: line})
	}
	return list
}

func inPage(text string) []suggestion {
	list := inProse(manual.Prose(text))
	for _, b := range manual.Blocks(text) {
		if b.Language == "" || b.Language == "sh" {
			list = append(list, inShell(b.Text)...)
		}
	}
	return list
}

// inGo returns the commands between backquotes in strings, and the strings that are commands, as those of remedies are.
func inGo(file *ast.File) (list []suggestion) {
	ast.Inspect(file, func(n ast.Node) bool {
		text := stringOf(n)
		if !strings.Contains(text, "peer ") {
			return true
		}

		list = append(list, inProse(text)...)
		if line, ok := strings.CutPrefix(text, "peer "); ok && !strings.HasSuffix(line, "\n") { // with a line end, it is output
			list = append(list, suggestion{line, true})
		}
		return false
	})
	return list
}

// stringOf returns the text of a literal or a concatenation.
func stringOf(n ast.Node) string {
	if sum, ok := n.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return stringOf(sum.X) + stringOf(sum.Y)
	}
	if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value) // the file has been parsed
		return text
	}
	return computed
}

// noPeer returns a context in which no call reaches a peer.
func noPeer() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// parse does all that the program does with a command line before it runs the command.
func (s suggestion) parse() error {
	words, err := shellwords.Parse(filledIn.ReplaceAllString(s.line, computed))
	if err != nil {
		return err
	}
	for i, word := range words {
		if before, ok := strings.CutSuffix(word, computed); ok && regexp.MustCompile(`^[a-z-]+$`).MatchString(before) {
			words[i] = before // further words follow
		}
	}

	cmd, rest, _ := wholeRoot().Find(words) // an unknown command stays in rest
	cmd.SetContext(noPeer())
	if _, refused := otherwise[cmd.Name()]; refused && cmd.DisableFlagParsing {
		return errors.New("the command only prints a hint")
	}
	if err := s.parseFlags(cmd, rest); err != nil {
		return err
	}

	args := cmd.Flags().Args()
	switch {
	case cmd.HasSubCommands() && !strings.Contains(cmd.Use, " "):
		if len(args) > 0 && !placeholder.MatchString(args[0]) {
			return fmt.Errorf("unknown command %s", args[0])
		}
		return nil
	case cmd.Name() == "help" && !slices.ContainsFunc(args, placeholder.MatchString):
		_, _, err := cmd.Root().Find(args)
		return err
	case s.inProse && len(args) == 0:
		return nil
	}
	return errors.Join(cmd.ValidateArgs(args), cmd.ValidateFlagGroups())
}

func (s suggestion) parseFlags(cmd *cobra.Command, words []string) error {
	cmd.InitDefaultHelpFlag()
	err := cmd.Flags().ParseAll(words, func(f *pflag.Flag, value string) error {
		if placeholder.MatchString(value) && f.Value.Type() != "string" {
			f.Changed = true
			return nil
		}
		return cmd.Flags().Set(f.Name, value)
	})

	if _, lacksValue := errors.AsType[*pflag.ValueRequiredError](err); lacksValue && s.inProse {
		return nil
	}
	return err
}

// Each command that a message, a help text, the dashboard or a page suggests has a form that the program accepts.
func TestAdviceCanBeFollowed(t *testing.T) {
	found := map[suggestion]string{} // with one of its files
	add := func(file string, list []suggestion) {
		for _, s := range list {
			found[s] = file
		}
	}

	for _, f := range sourceTree(t).Files {
		if !f.Test() && !f.Generated && !strings.HasPrefix(f.Path, "test/") && !strings.HasPrefix(f.Path, "scripts/") {
			add(f.Path, inGo(f.Syntax))
		}
	}
	for _, f := range sourceTree(t).Texts {
		switch {
		case path.Ext(f.Path) == ".md": // the reference has the examples of the help
			add(f.Path, inPage(f.Body))
		case strings.Contains(f.Path, "/web/assets/"):
			add(f.Path, inProse(f.Body))
		}
	}

	if len(found) < 500 {
		t.Errorf("found only %d commands", len(found))
	}
	for s, file := range found {
		if err := s.parse(); err != nil {
			t.Errorf("%s: peer %s: %v", file, s.line, err)
		}
	}
}

func TestWrongAdviceIsNoticed(t *testing.T) {
	for _, page := range []string{
		"Run `peer statsu`.", "Run `peer machine drian m1`.", "Run `peer why web -x`.", "Run `peer wait web --timeout soon`.",
		"Run `peer roll web`.", "Run `peer rename web`.", "See `peer help nothing`.", "Run `cat a | peer apply --flie -`.",
		"```sh\npeer rollback\n```", "Run:\n\n    A=$(sudo peer invite --for-ever)\n",
	} {
		if list := inPage(page); len(list) != 1 || list[0].parse() == nil {
			t.Errorf("%q passes: %v", page, list)
		}
	}
}
