package people

import (
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

func userRemoveCommand(c *command.Parts) *cobra.Command {
	var keys []string
	var keepTokens bool
	cmd := &cobra.Command{
		Use: "remove NAME", Aliases: []string{"rm"}, Short: "Remove a user or a token, or only a key",
		Long: "Remove a user or a token, and the tokens that it has created. Their next calls are refused, and their running commands\n" +
			"end. Their changes stay.",
		Example: "  peer user remove bob\n  peer user remove alice --key lost-laptop.pub",
		Args:    command.ExactArgs(1, "one user"),
		RunE: func(cmd *cobra.Command, args []string) error {
			req := &apiv1.ChangeUserRequest{Name: args[0], Remove: !cmd.Flags().Changed("key"), KeepTokens: keepTokens}
			for _, key := range keys {
				found, err := []string{key}, error(nil)
				if !strings.HasPrefix(key, "SHA256:") {
					found, err = readKeys(cmd.Context(), c.Term, found)
				}
				if err != nil {
					return err
				}
				req.DropKeys = append(req.DropKeys, found...)
			}
			_, err := changeUser(cmd.Context(), c, req)
			return err
		},
	}
	cmd.Flags().StringArrayVar(&keys, "key", nil, "remove only the keys in this `FILE`, or the key with this fingerprint")
	cmd.Flags().BoolVar(&keepTokens, "keep-tokens", false, keepTokensHelp)
	return cmd
}

const keepTokensHelp = "take over the tokens that the user has created, and may still know"

// sayTokens reports the fate of the tokens of a user who was removed, or has lost a role.
func sayTokens(c *command.Parts, req *apiv1.ChangeUserRequest, tokens []string) {
	for _, name := range tokens {
		if req.GetKeepTokens() {
			c.Term.Say("the token %s is yours now", name)
		} else {
			c.Term.Say("the token %s has ended too; `peer user token %[1]s` creates another", name)
		}
	}
}
