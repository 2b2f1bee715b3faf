package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/remote"
	"starling.dev/starling/peer/backup"
)

const restoreHelp = "Restore a cluster on the hosts, which are set up as by `peer machine add`, or else on this machine.\n" +
	"If an old machine still answers, the command asks, since its pods would run twice; you then need no backup, and can\n" +
	"add new machines to it. A backup of 0.4.0 or older lacks the addresses for that check.\n" +
	"Pods with volumes wait for `peer volume restore` or `peer volume recover`, and users and tokens for `peer user confirm`.\n\n" +
	"A new manager with an old machine's name gets its labels and settings. Volumes are backed up to the same repositories\n" +
	"with a tag of their own, so `peer volume restore` in the original cluster asks which backup you mean."

// restoreFlags holds the flags of `peer restore`.
type restoreFlags struct {
	identity, contextName string
	decrypted, skipChecks bool
	releases              releaseFlags
}

// RestoreCommand returns `peer restore`.
func RestoreCommand(c *command.Parts) *cobra.Command {
	var f restoreFlags
	var here command.RestoreFunc
	cmd := &cobra.Command{
		Use: "restore FILE [USER@HOST... [-- FLAGS OF up]]", Short: "Restore a cluster from a backup, on new machines",
		Long:    restoreHelp,
		Example: "  peer restore shop.backup root@m1 root@m2 root@m3 --identity ~/.ssh/id_ed25519",
		Args:    cobra.MatchAll(fileArg, flagsFitHosts),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && here == nil {
				return errors.New("a cluster runs on Linux machines only; name them, as in `peer restore FILE root@m1 --release FILE`")
			}
			plain, err := f.read(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if len(args) > 1 {
				err = f.restoreOnHosts(cmd, c, plain, args[1:])
			} else {
				err = restoreHere(cmd.Context(), c, plain, here)
			}
			if err == nil {
				c.Term.Say("If the cluster has users and tokens, they wait until you confirm them; see `peer user ls`.")
			}
			return err
		},
	}
	here = c.Computer.Restorer(c, cmd)
	f.releases.add(cmd)
	c.AddYesFlag(cmd)
	cmd.Flag("yes").Usage = "don't ask if an old machine still answers"
	cmd.Flags().StringVarP(&f.identity, "identity", "i", "", "`FILE` with the private SSH or age key that opens the backup")
	cmd.Flags().BoolVar(&f.decrypted, "decrypted", false, "accept a backup that is not encrypted")
	cmd.Flags().StringVar(&f.contextName, "new", "restored", "`NAME` of the context for the hosts")
	cmd.Flags().BoolVar(&f.skipChecks, "skip-checks", false, "use a host although its checks find problems")
	return cmd
}

// flagsFitHosts refuses the flags of a restore on this machine in one on hosts, and the other way round.
func flagsFitHosts(cmd *cobra.Command, args []string) error {
	unused, format := []string{"new", "skip-checks", "release", "release-key"}, "--%s needs hosts, as in `peer restore FILE root@m1`"
	if len(args) > 1 {
		unused, format = []string{"data", "machine-id"}, "--%s is for this machine; put the flags for the hosts after --"
	}
	for _, flag := range unused {
		if cmd.Flags().Changed(flag) {
			return fmt.Errorf(format, flag)
		}
	}
	return nil
}

// read returns a decrypted backup. A restore that has asked needs it a second time.
func (f restoreFlags) read(ctx context.Context, c *command.Parts, name string) ([]byte, error) {
	file, err := c.Term.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	var from io.Reader = file
	if !f.decrypted {
		if from, err = backup.Decrypt(file, f.identity, c.Passphrase); err != nil {
			return nil, err
		}
	}
	plain, err := backup.ReadAll(from)
	if err != nil {
		return nil, err
	}

	noteVersion(plain, c.Build.Version, c.Term.Say)
	return plain, nil
}

// noteVersion warns if another version has made a backup.
func noteVersion(plain []byte, own string, say func(string, ...any)) {
	if made := backup.VersionOf(bytes.NewReader(plain)); made != "" && made != own {
		say("warning: version %s made this backup, and this program is %s. An older version ignores the fields that it lacks; "+
			"`peer upgrade FILE` changes the version of the restored cluster.", made, own)
	}
}

func (f restoreFlags) restoreOnHosts(cmd *cobra.Command, c *command.Parts, plain []byte, args []string) error {
	programs, err := f.releases.programs(c.Build)
	if err != nil {
		return err
	}
	in := remote.Installer{Say: c.Term.Say, Name: cmd.Flag("name").Value.String(), SkipChecks: f.skipChecks, Programs: programs}
	all, err := remote.Load(c.Env)
	if err = errors.Join(err, in.Parse(args, cmd.ArgsLenAtDash()-1)); err != nil {
		return err
	}

	return askAboutSurvivors(cmd.Context(), c, func(confirmed bool) error {
		in.Backup = bytes.NewReader(plain)
		in.Confirmed = confirmed
		return in.Create(cmd.Context(), all, f.contextName)
	})
}

func restoreHere(ctx context.Context, c *command.Parts, plain []byte, restore command.RestoreFunc) error {
	return askAboutSurvivors(ctx, c, func(confirmed bool) error {
		made, err := restore(bytes.NewReader(plain), confirmed)
		if err != nil {
			return err
		}
		c.Term.Print("restored the cluster as of " + made.UTC().Format(time.RFC3339) + "\n")
		c.Term.Say("The cluster has only this machine. Start the peer with `peer install`, and add new machines. " +
			"Keep the old ones off, or their pods run twice.")
		return nil
	})
}

// askAboutSurvivors runs a restore with the person's consent. A refusal has its own exit code, by which a restore over SSH knows it.
func askAboutSurvivors(ctx context.Context, c *command.Parts, restore func(confirmed bool) error) error {
	var last error
	err := c.WithConsent(ctx, func(confirmed bool) error {
		last = restore(confirmed)
		return last
	})
	if api.CodeOf(last) == api.Unconfirmed {
		return &exit.Status{Code: exit.Blocked, Err: err}
	}
	return err
}
