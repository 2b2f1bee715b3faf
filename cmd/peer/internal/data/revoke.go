package data

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/volumes"
)

const revokeShort = "Remove all passwords but the current one from the backups"

const revokeHelp = revokeShort + `.

A new password is added to the repository, and the earlier ones keep working, since one may be all that you have
outside of the cluster. This command removes them, and any key that was added with restic. It takes an admin, lists
the keys, and asks.

restic does not encrypt the data again, so an earlier user of the repository may have kept its master key.
After a leak, also change the credentials of the storage, or send the backups to a new place.`

// volumeAction is the work of a subcommand of `peer volume`. It gets the last argument.
type volumeAction = func(volumes.Volume, context.Context, string) error

// withRevoke adds `peer volume revoke`.
func withRevoke(c *command.Parts, add func(use, short, example string, do volumeAction) *cobra.Command) {
	var agreed bool
	cmd := add("revoke VOLUME", revokeShort, "revoke db-0-data", func(v volumes.Volume, ctx context.Context, _ string) error {
		return v.Revoke(ctx, func(question string) error {
			switch {
			case agreed:
			case !c.Term.HasTerminal():
				return errors.New("nothing was removed, since there is no terminal to ask; add --yes")
			case !c.Term.Confirm(ctx, question):
				return errors.New("nothing was removed")
			}
			return nil
		})
	})
	cmd.Long = revokeHelp
	cmd.Flags().BoolVarP(&agreed, "yes", "y", false, "don't ask")
}
