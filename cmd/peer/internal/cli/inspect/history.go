package inspect

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// HistoryCommand returns `peer history`.
func HistoryCommand(c *command.Parts) *cobra.Command {
	var authors api.Authors
	var since, output string
	var diff, audit bool
	cmd := &cobra.Command{
		Use: "history [OBJ]", Short: "List changes and their authors",
		Long:              "List all changes with their authors, latest first, for one object or the whole cluster. The current revision is\nmarked *.",
		Example:           "  peer history web --diff\n  peer history --by 'user:*' --since 1h\n  peer history --audit",
		Args:              command.ObjectArgs(0, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			if diff && audit {
				return api.Errorf(api.Invalid, "--audit shows no fields; leave out --diff, or use it without --audit")
			}

			key, err := historyKey(cmd.Context(), c, args, audit)
			if err != nil {
				return err
			}
			from, err := c.Clock.Since(since)
			if err != nil {
				return err
			}
			got, err := c.Conn.Peer().History(cmd.Context(), &apiv1.HistoryRequest{
				Key: key, By: authors.By, NotBy: authors.NotBy, SinceMs: from, Diff: diff, Audit: audit,
			})
			if err != nil {
				return c.Keys.WithSuggestion(cmd.Context(), key, err)
			}
			switch {
			case !audit:
				return c.Term.Show(got, output, c.Term.Style().History(got.GetEntries(), diff))
			case !got.GetAudit():
				return api.Errorf(api.Invalid, "the peer of %s is too old for --audit; run `peer upgrade`", got.GetView().GetMachine())
			}
			return c.Term.Show(got, output, text.Audit(got.GetEntries()))
		},
	}
	byAuthors(cmd, &authors)
	cmd.Flags().StringVar(&since, "since", "", "only the last `TIME`, as in 1h, or since a time as in 2006-01-02T15:04:05Z")
	cmd.Flags().BoolVar(&diff, "diff", false, "show the changed fields")
	cmd.Flags().BoolVar(&audit, "audit", false, "list the audit trail: people's changes, exec, cp, forward and reveal, with their origin")
	terminal.OutputFlag(cmd, &output)
	return cmd
}

// historyKey returns the object that the arguments of history name. Users are no objects, but the audit trail has their changes.
func historyKey(ctx context.Context, c *command.Parts, args []string, audit bool) (*apiv1.Key, error) {
	if len(args) == 0 {
		return c.Keys.AnyObject(ctx, args)
	}
	if name, isUser := strings.CutPrefix(args[0], "user/"); isUser && audit && name != "" {
		return &apiv1.Key{Kind: "User", Name: name}, nil
	}
	return c.Keys.PastObject(ctx, args)
}
