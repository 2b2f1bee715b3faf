package people

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/remote"
)

// LogoutCommand returns `peer logout`.
func LogoutCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Forget the current login, with its context", Example: "  peer logout", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			name, _, err := c.Conn.Context()
			if err != nil {
				return err
			}
			all, err := remote.Load(c.Env)
			if err != nil {
				return err
			}
			if all.Named[name].Login == "" {
				return fmt.Errorf("commands use %s, which is no login; `peer context ls` lists the contexts", cmp.Or(name, "a socket"))
			}

			if err := all.Remove(name); err != nil {
				return err
			}
			if err := all.Save(); err != nil {
				return err
			}
			c.Term.Print(fmt.Sprintf("logged out of %s; the current context is %s\n", name, all.Current))
			return nil
		},
	}
}
