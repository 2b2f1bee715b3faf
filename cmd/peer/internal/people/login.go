package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/remote"
	"starling.dev/starling/feature/auth/login"
)

// LoginCommand returns `peer login`.
func LoginCommand(c *command.Parts) *cobra.Command {
	ttl := 12 * time.Hour
	var key, name string
	var only bool
	cmd := &cobra.Command{
		Use: "login [INVITATION] [HOST]", Short: "Log in to a cluster with your SSH key",
		Long: "Log in over port 7947 of any machine, and make the cluster the current context. Your SSH key signs once.\n" +
			"The invitation from `peer user add` identifies the cluster. With only a HOST, the cluster that answers there is\n" +
			"remembered. Without arguments, the current login is renewed, with the same --key. `peer logout` ends it.\n" +
			"If you reach the machines under another address, add it after the invitation. Commands try it first, and the machines'\n" +
			"own addresses if it is slow or fails. --only prevents that, also after a renewal.\n\n" +
			"For an image registry, pass USER:PASSWORD to `peer secret set registries HOST` instead.",
		Example: "  peer login m1.example.com\n  peer login",
		Args:    cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := (command.Duration{To: &ttl}).AtMost("--ttl", login.MaxLife); err != nil {
				return err
			}
			all, err := remote.Load(c.Env)
			if err != nil {
				return err
			}
			to, known, err := loginTarget(all, cmp.Or(name, c.Conn.On), args)
			if err != nil {
				return err
			}
			if only && (len(args) == 0 || login.IsCredential(args[len(args)-1])) {
				return errors.New("--only needs the address to use: peer login INVITATION HOST --only")
			}
			if cmd.Flags().Changed("only") {
				to.Only = only
				to = to.At(to.Addresses[0])
			}
			if key != "" {
				if key, err = filepath.Abs(key); err != nil {
					return err
				}
			} else if _, err := os.Stat(all.Named[known].KeyFile); err == nil && len(args) == 0 {
				key = all.Named[known].KeyFile
			}
			signers, err := signersOf(cmd.Context(), c, key, to.Addresses)
			if err != nil {
				return err
			}

			got, err := login.SignIn(cmd.Context(), to, signers, time.Now(), ttl)
			if err != nil {
				return err
			}
			on := remote.Context{Cluster: got.Cluster, Login: got.Credential.String(), KeyFile: key}
			kept, err := all.KeepLogin(cmp.Or(name, known), got.Name, on)
			if err != nil {
				return err
			}

			c.Term.Print(fmt.Sprintf("logged in as %s until %s; the current context is %s\n", got.User, got.Expires.Format(time.DateTime), kept))
			if to.Cluster == nil {
				c.Term.Say("The cluster %s is remembered from now on. `peer machine ls -o json` on a machine shows its ID.", got.Cluster)
			}
			return all.Save()
		},
	}
	cmd.Flags().StringVar(&key, "key", "", "the `FILE` of your SSH key (default: those of the agent and in ~/.ssh)")
	cmd.Flags().StringVar(&name, "name", "", "the context's name (default: the cluster's name)")
	cmd.Flags().BoolVar(&only, "only", false, "connect to no address but HOST, also in later commands")
	cmd.Flags().Var(command.Duration{To: &ttl}, "ttl", "how long the login is valid, at most 24h")
	return cmd
}

// loginTarget returns the cluster that the arguments name. If it is that of an earlier login, it also returns the context's name.
func loginTarget(all *remote.Contexts, name string, args []string) (to login.Credential, known string, err error) {
	if len(args) == 0 {
		name = cmp.Or(name, all.Current)
		if all.Named[name].Login == "" {
			return to, "", errors.New("there is no login to renew; write `peer login HOST`, or give the invitation from `peer user add`")
		}
		to, err = login.Parse(all.Named[name].Login)
		return to, name, err
	}

	if login.IsCredential(args[0]) {
		if to, err = login.Parse(args[0]); err != nil {
			return to, "", err
		}
		if strings.HasPrefix(args[0], login.RecoveryLabel) {
			return to, "", errors.New("this is the secret recovery key, not the invitation; remove it from your shell's history. " +
				"Log in with the invitation, which begins with sti1-, or with `peer login HOST`")
		}
		if to.Seed != nil {
			return to, "", fmt.Errorf("this is a token or a recovery key, which is secret and needs no login; put it into $%s. "+
				"An invitation begins with sti1-", command.TokenEnv)
		}
		args = args[1:]
	}
	if len(args) > 1 {
		return to, "", errors.New("name one host; the others are found from there")
	}
	if len(args) == 0 {
		return to, "", nil
	}

	address, err := login.ParseAddress(args[0])
	if err == nil && to.Cluster == nil {
		known, to = loginAt(all, address)
	}
	return to.At(address), known, err
}

// loginAt returns the name and the credential of the context that has logged in at an address before, or zero values.
func loginAt(all *remote.Contexts, address string) (string, login.Credential) {
	for _, name := range slices.Sorted(maps.Keys(all.Named)) {
		if earlier, err := login.Parse(all.Named[name].Login); err == nil && slices.Contains(earlier.Addresses, address) {
			return name, earlier
		}
	}
	return "", login.Credential{}
}

func signersOf(ctx context.Context, c *command.Parts, key string, addresses []string) ([]login.Signer, error) {
	home := cmp.Or(c.Env("HOME"), c.Env("USERPROFILE"))
	held := login.AgentSigners(ctx, home, addresses)
	if key == "" {
		return login.Signers(home, held)
	}
	signer, err := login.FileSigner(key, held)
	return []login.Signer{signer}, err
}
