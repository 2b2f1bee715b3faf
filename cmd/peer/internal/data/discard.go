package data

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
)

const discardShort = "Delete a snapshot, or data that was set aside"

// discardCommand returns `peer volume discard`.
func discardCommand(c *command.Parts) *cobra.Command {
	cmd := &cobra.Command{
		Use: "discard VOLUME DATA", Short: discardShort,
		Long: discardShort + ". It stays on the disk for 24 hours, in which `peer volume recover`\n" +
			"continues from it, and so does `peer rollback --with-data`.\n\n" +
			"A machine that has set aside five copies from a member takes no new one until you discard some.",
		Example: "  peer volume discard db-0-data m1/1",
		Args:    command.ExactArgs(2, "a volume and its data"),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.Keys.OfKind(cmd.Context(), "Volume", args[0])
			if err != nil {
				return err
			}

			req := &apiv1.DiscardDataRequest{Key: key, Now: c.ErasesNow()}
			req.Machine, req.Name, _ = strings.Cut(args[1], "/")
			err = c.WithConsent(cmd.Context(), func(confirmed bool) error {
				req.Confirmed = confirmed
				_, err := c.Conn.Peer().DiscardData(cmd.Context(), req)
				return err
			})
			if err != nil {
				return err
			}

			result := "discarded"
			if req.Now {
				result = "erased"
			}
			c.Term.Print(fmt.Sprintf("%s of %s %s\n", args[1], client.KeyOf(key), result))
			return nil
		},
	}
	c.AddDeletionFlags(cmd)
	return cmd
}
