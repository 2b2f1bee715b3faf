package cli

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/test/manual"
)

var rewriteDocs = flag.Bool("rewrite-docs", false, "rewrite docs/reference/commands.md")

func TestReferenceIsCurrent(t *testing.T) {
	root := wholeRoot()
	var index, sections strings.Builder
	for _, group := range root.Groups() {
		fmt.Fprintf(&index, "| **%s** | |\n", group.ID)
		for _, top := range root.Commands() {
			if top.GroupID == group.ID && top.IsAvailableCommand() {
				fmt.Fprintf(&index, "| [%[1]s](#peer-%[1]s) | %s |\n", top.Name(), top.Short)
				describeCommand(&sections, top, "##")
			}
		}
	}

	index.WriteString("| **Topics** | |\n")
	for _, topic := range root.Commands() {
		if topic.IsAdditionalHelpTopicCommand() {
			fmt.Fprintf(&index, "| [%[1]s](#%[1]s) | %s |\n", topic.Name(), topic.Short)
			sections.WriteString("\n## " + topic.Name() + "\n" + fence("text", topic.Long))
		}
	}

	want := "# Commands\n\n<!-- Generated from the help of the commands; a test keeps it current. -->\n" + fence("text", root.Long) +
		"\n| command | purpose |\n|---|---|\n" + index.String() +
		"\n## Flags of all commands\n" + fence("text", root.PersistentFlags().FlagUsagesWrapped(flagColumns)) + sections.String()
	manual.KeepCurrent(t, "../../../../docs/reference/commands.md", want, *rewriteDocs)
}

const flagColumns = 120

func describeCommand(b *strings.Builder, cmd *cobra.Command, level string) {
	fmt.Fprintf(b, "\n%s %s\n", level, cmd.CommandPath())
	use := cmd.UseLine()
	command.ShortenSwitches(cmd)
	parts := []string{use, cmp.Or(cmd.Long, cmd.Short+"."), cmd.LocalFlags().FlagUsagesWrapped(flagColumns)}
	b.WriteString(fence("text", strings.Join(parts, "\n\n")))
	if cmd.HasExample() {
		b.WriteString(fence("sh", strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n")))
	}

	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && cmd.Name() != "completion" {
			describeCommand(b, sub, level+"#")
		}
	}
}

func fence(language, text string) string {
	return "\n```" + language + "\n" + strings.Trim(text, "\n") + "\n```\n"
}

// leaves returns the commands that help lists and that have no subcommands.
func leaves(cmd *cobra.Command) []*cobra.Command {
	var list []*cobra.Command
	for _, sub := range cmd.Commands() {
		switch {
		case !sub.IsAvailableCommand() || sub.Name() == "help":
		case sub.HasAvailableSubCommands() && sub.Name() != "completion":
			list = append(list, leaves(sub)...)
		default:
			list = append(list, sub)
		}
	}
	return list
}

// Each command has a short description, and its example uses it.
func TestHelpIsComplete(t *testing.T) {
	root := rootCommand(quiet(os.Getenv))
	for _, cmd := range leaves(root) {
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("`%s` is described as %q; want a phrase without a full stop", cmd.CommandPath(), cmd.Short)
		}
		if cmd.HasExample() && !strings.Contains(cmd.Example, cmd.CommandPath()) {
			t.Errorf("the example of `%s` is of another command: %s", cmd.CommandPath(), cmd.Example)
		}
	}
}
