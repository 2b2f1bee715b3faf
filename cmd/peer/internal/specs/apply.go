package specs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/deploy"
)

const applyHelp = "Create or update the objects that the files describe: all of them, or none if there is an error. Fields that a file\n" +
	"no longer contains are removed.\n\n" +
	namespaceHelp + "\n\n" +
	waitHelp + "\n\n" +
	"The URLs of the apps go to standard error. When the command returns, the change is on the disks of two machines, or it\n" +
	"says that it isn't. If both sides of a partition have created the same name, the next apply, edit or rollback keeps\n" +
	"the object that has the name, and deletes the other.\n\n" +
	"A spec takes precedence over a Compose file's object of the same name."

// ApplyCommand returns `peer apply`.
func ApplyCommand(c *command.Parts) *cobra.Command {
	var from sources
	var note, output string
	var wait waiting
	cmd := &cobra.Command{
		Use: "apply -f FILE", Short: "Create or update objects from files",
		Long: applyHelp,
		Example: "  peer apply -f web.yaml -m 'greet in French'\n  peer apply -f compose.yaml --prune --wait\n" +
			"  peer apply -f web.yaml -n staging --dry-run",
		Args: from.noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(terminal.KnownOutput(output), wait.check(cmd)); err != nil {
				return err
			}
			if c.DryRun() {
				_, err := planFiles(cmd, c, from, output)
				return err
			}

			return from.retryIfOvertaken(c, func() (bool, error) { return applyFiles(cmd, c, from, wait, note, output) })
		},
	}
	from.flags(cmd)
	snapshotFlag(cmd)
	wait.flags(cmd)
	c.AddDryRunFlag(cmd)
	c.AddYesFlag(cmd)
	command.Tolerate(cmd, "record", "")
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	terminal.OutputFlag(cmd, &output)
	return cmd
}

// applyFiles reads files, applies them, and prints the result.
func applyFiles(cmd *cobra.Command, c *command.Parts, from sources, wait waiting, note, output string) (isWritten bool, err error) {
	specs, edits, err := readEdits(cmd.Context(), c, from)
	if err != nil {
		return false, err
	}
	await, err := wait.begin(cmd.Context(), c, edits)
	if err != nil {
		return false, err
	}
	req := &apiv1.ApplyRequest{Edits: edits, Message: noteOf(note, specs), Author: c.Conn.Author()}
	req.Snapshot, req.NoSnapshot = snapshotChoice(cmd)
	req.Commit = gitCommit(cmd.Context(), from.files[0])
	if err := deploy.AnnounceSnapshots(cmd.Context(), c.Conn.Peer(), req, c.Term.Say); err != nil {
		return false, located(err, specs)
	}
	done, err := c.AskingPeer().Apply(cmd.Context(), req)
	switch {
	case err != nil:
		return false, located(err, specs)
	case output != "":
		if err := c.Term.PrintMessage(done, output); err != nil {
			return true, err
		}
		return true, await(done)
	}
	c.Term.Applied(done)
	if err := await(done); err != nil {
		return true, err
	}
	printURLs(cmd.Context(), c, edits)
	return true, nil
}

// noArgs refuses arguments, which are most likely files that lack their -f.
func (s *sources) noArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}

	files := strings.Join(slices.Concat(s.files, args), " -f ")
	return fmt.Errorf("unexpected argument %q; put -f before each file: %s -f %s", args[0], cmd.CommandPath(), files)
}
