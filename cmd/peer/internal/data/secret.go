package data

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/secrets"
)

const importHelp = `Set the values of a .env or htpasswd file.

Values are read as Docker Compose reads them. A file is refused if a $, a quote or a comment would change a value; put
such a value in single quotes. An htpasswd file also removes the users that an earlier one has set and that it lacks.`

const checkHelp = `Check that every machine has the values, or has erased them.

It only warns of members that should not have the secret, and that have not confirmed that they lack it.`

// SecretCommand returns `peer secret`.
func SecretCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{
		Use: "secret", Short: "Manage passwords, keys and certificates",
		Long: "A secret holds named values. A container uses one in its environment, as ${secret/db:password}, or mounts all of\n" +
			"them as files. Write a secret of another namespace as NAMESPACE/SECRET, or use -n.",
	})
	add := func(use, short, example string, do func(secrets.Secret, context.Context, string) error) *cobra.Command {
		sub := &cobra.Command{Use: use, Short: short, Example: "  peer secret " + example, RunE: func(cmd *cobra.Command, args []string) error {
			switch want := strings.Count(use, " "); {
			case len(args) < want:
				return fmt.Errorf("write %s, as in `peer secret %s`", cmd.UseLine(), example)
			case len(args) > want, cmd.Name() == "set" && strings.Contains(args[1], "="):
				return fmt.Errorf("write %s; a value is never an argument", cmd.UseLine())
			}
			key, err := c.Keys.OfKind(cmd.Context(), "Secret", args[0])
			if err != nil {
				return err
			}
			secret := secrets.Secret{Peer: c.AskingPeer(), Key: key, Author: c.Conn.Author(), Out: c.Term.Out, Applied: c.Term.Applied}
			return do(secret, cmd.Context(), args[len(args)-1])
		}}
		cmd.AddCommand(sub)
		return sub
	}
	add("set SECRET NAME", "Set a value from the terminal or the standard input", "set db password", func(s secrets.Secret, ctx context.Context, name string) error {
		if !c.Term.HasTerminal() {
			return s.Set(ctx, name, c.Term.Input(ctx))
		}
		typed, err := c.Term.AskHidden("Value of " + name)
		if err != nil {
			return err
		}
		return s.Set(ctx, name, strings.NewReader(typed))
	}).Long = "Set a value from the terminal or the standard input, and create the secret if necessary.\nA value of one line loses the line break at its end."
	var length int64
	generate := add("generate SECRET NAME", "Set a random value, unless the secret has one of this name", "generate db password",
		func(s secrets.Secret, ctx context.Context, name string) error { return s.Generate(ctx, name, length) })
	generate.Flags().Int64Var(&length, "length", 32, "the number of letters and digits")
	c.AddYesFlag(generate)
	add("rotate SECRET NAME", "Replace a generated value with a new one", "rotate app session-key", secrets.Secret.Rotate)
	add("import SECRET FILE", "Set the values of a .env or htpasswd file", "import app .env", secrets.Secret.Import).Long = importHelp
	add("unset SECRET NAME", "Remove a value from the current revision", "unset db old-password", secrets.Secret.Unset)
	add("reveal SECRET NAME", "Print a value", "reveal db password", secrets.Secret.Reveal)
	add("check SECRET", "Check that every machine has the values, or has erased them", "check db",
		func(s secrets.Secret, ctx context.Context, _ string) error { return s.Check(ctx) }).Long = checkHelp
	cmd.AddCommand(removeCommand(c, "Secret", "Delete a secret; its values are kept for another 24 hours", "  peer secret rm db"))
	return cmd
}
