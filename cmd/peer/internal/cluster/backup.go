package cluster

import (
	"fmt"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/internal/progress"
	"starling.dev/starling/peer/backup"
)

// BackupCommand returns `peer backup`.
func BackupCommand(c *command.Parts) *cobra.Command {
	var keys []string
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Save the cluster's identity, objects and history in an encrypted file",
		Long: "Save the cluster's identity, objects and history. Volumes and images are not included. The file is encrypted for\n" +
			"the keys of --to, or with a passphrase from the terminal or $" + terminal.PassphraseEnv + ".\n" +
			"If FILE is -, write to the standard output.",
		Example: "  peer backup shop.backup --to ~/.ssh/id_ed25519.pub",
		Args:    cobra.MatchAll(fileArg, cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			got, err := c.Conn.Peer().Machines(cmd.Context(), &apiv1.MachinesRequest{})
			if err != nil {
				return err
			}
			to, err := backup.Recipients(keys, c.Passphrase)
			if err != nil {
				return err
			}
			in, err := c.Conn.Peer().Backup(cmd.Context(), &apiv1.BackupRequest{})
			if err != nil {
				return err
			}
			defer c.Term.View(got.GetView())
			content := progress.Reader(cmd.Context(), "receiving the backup", apiv1.ReadChunks(in))
			if args[0] == terminal.StdinName {
				return backup.Encrypt(c.Term.Out, content, to)
			}
			if err = backup.Save(args[0], content, to); err == nil {
				c.Term.Print(fmt.Sprintf("%s holds cluster %s, without volumes and images\n", args[0], got.GetCluster()))
			}
			return err
		},
	}
	cmd.Flags().StringArrayVar(&keys, "to", nil, "a public SSH or age `KEY` that can open the backup, or its file; may be repeated")
	return cmd
}

func fileArg(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("name the file: %s", cmd.UseLine())
	}
	return nil
}
