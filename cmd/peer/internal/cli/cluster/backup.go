package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/backup"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/internal/base/progress"
	"starling.dev/starling/remote"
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

const restoreHelp = "Restore a cluster on the hosts, which are set up as by `peer machine add`, or else on this machine.\n" +
	"Keep the old machines off, or their pods run twice. If one of them still works, you need no backup: add new\n" +
	"machines to it. Pods with volumes wait for `peer volume restore` or `peer volume recover`.\n\n" +
	"A new manager with an old machine's name gets its labels and settings. Volumes are backed up to the same repositories\n" +
	"with a tag of their own, so `peer volume restore` in the original cluster asks which backup you mean."

// RestoreCommand returns `peer restore`.
func RestoreCommand(c *command.Parts) *cobra.Command {
	in := remote.Installer{Say: c.Term.Say}
	var identity, name string
	var decrypted bool
	var releases releaseFlags
	var restoreHere command.RestoreFunc
	cmd := &cobra.Command{
		Use: "restore FILE [USER@HOST... [-- FLAGS OF up]]", Short: "Restore a cluster from a backup, on new machines",
		Long:    restoreHelp,
		Example: "  peer restore shop.backup root@m1 root@m2 root@m3 --identity ~/.ssh/id_ed25519",
		Args:    fileArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && restoreHere == nil {
				return errors.New("a cluster runs on Linux machines only; name them, as in `peer restore FILE root@m1 --release FILE`")
			}
			file, err := c.Term.Open(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			if decrypted {
				in.Backup = file
			} else if in.Backup, err = backup.Decrypt(file, identity, c.Passphrase); err != nil {
				return err
			}
			in.Backup = noteVersion(in.Backup, c.Build.Version, c.Term.Say)
			if len(args) > 1 {
				in.Name = cmd.Flag("name").Value.String()
				in.Programs, err = releases.programs(c.Build)
				if err != nil {
					return err
				}
				all, err := remote.Load(c.Env)
				if err = errors.Join(err, in.Parse(args[1:], cmd.ArgsLenAtDash()-1)); err != nil {
					return err
				}
				return in.Create(cmd.Context(), all, name)
			}
			made, err := restoreHere(in.Backup)
			if err == nil {
				c.Term.Print("restored the cluster as of " + made.UTC().Format(time.RFC3339) + "\n")
				c.Term.Say("The cluster has only this machine. Start the peer with `peer install`, and add new machines. " +
					"Keep the old ones off, or their pods run twice.")
			}
			return err
		},
	}
	restoreHere = c.Computer.Restorer(c, cmd)
	releases.add(cmd)
	cmd.Flags().StringVarP(&identity, "identity", "i", "", "`FILE` with the private SSH or age key that opens the backup")
	cmd.Flags().BoolVar(&decrypted, "decrypted", false, "accept a backup that is not encrypted")
	cmd.Flags().StringVar(&name, "new", "restored", "`NAME` of the context for the hosts")
	cmd.Flags().BoolVar(&in.SkipChecks, "skip-checks", false, "use a host although its checks find problems")
	return cmd
}

// noteVersion warns if another version has made a backup. It returns a reader of the whole backup, whose user reports any damage.
func noteVersion(plain io.Reader, own string, say func(string, ...any)) io.Reader {
	var head bytes.Buffer
	if made := backup.VersionOf(io.TeeReader(plain, &head)); made != "" && made != own {
		say("warning: version %s made this backup, and this program is %s. An older version ignores the fields that it lacks; "+
			"`peer upgrade FILE` changes the version of the restored cluster.", made, own)
	}
	return io.MultiReader(&head, plain)
}

func fileArg(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("name the file: %s", cmd.UseLine())
	}
	return nil
}
