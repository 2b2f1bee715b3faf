package inspect

import (
	"context"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

const eventsHelp = `List the results of steps on all machines, oldest first, and when this machine found others silent or back.

Superseded results are removed after an hour, once a machine exceeds its --log-budget. A machine remembers the last
512 times that others fell silent or came back, until its peer restarts.`

// EventsCommand returns `peer events`.
func EventsCommand(c *command.Parts) *cobra.Command {
	var follow bool
	var loop, since, output string
	var authors api.Authors
	cmd := &cobra.Command{
		Use: "events [OBJ|PROJECT]", Short: "List the results of steps",
		Long:              eventsHelp,
		Example:           "  peer events web -f",
		Args:              command.ObjectArgs(0, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := eventsKey(cmd.Context(), c.Keys, args, follow)
			if err != nil {
				return err
			}
			if err := terminal.OneOf("-o", output, "", "json"); err != nil {
				return err
			}
			from, err := c.Clock.Since(since)
			if err != nil {
				return err
			}
			events, err := c.Conn.Peer().Events(cmd.Context(), &apiv1.EventsRequest{
				Key: key, Follow: follow, Loop: loop, SinceMs: from, By: authors.By, NotBy: authors.NotBy,
			})
			if err != nil {
				return err
			}
			defer events.Close()
			any := false
			for events.Receive() {
				if command.Outside[*apiv1.Event](key.GetNamespace())(events.Msg()) { // an older peer sends all
					continue
				}
				any = true
				if err := printEvent(c.Term, events.Msg(), output); err != nil {
					return err
				}
			}
			if !any && events.Err() == nil {
				c.Term.Say("no matching events")
			}
			return events.Err()
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events")
	cmd.Flags().StringVar(&loop, "loop", "", "only of this loop")
	cmd.Flags().StringVarP(&output, "output", "o", "", "json: one object per line")
	byAuthors(cmd, &authors)
	cmd.Flags().StringVar(&since, "since", "", "only the last `TIME`, as in 10m, or since a time as in 2006-01-02T15:04:05Z")
	return cmd
}

// eventsKey returns the object that the arguments name. For a project, the key has only a namespace.
func eventsKey(ctx context.Context, keys *command.Resolver, args []string, follow bool) (*apiv1.Key, error) {
	if project, ok := keys.PastProject(ctx, args); ok {
		return &apiv1.Key{Namespace: project}, nil
	}
	if follow { // a pod of the name may come
		return keys.AnyObject(ctx, keys.OrHost(ctx, args))
	}
	return keys.AnyObject(ctx, keys.OrNamesake(ctx, args))
}

func printEvent(t *terminal.Terminal, e *apiv1.Event, output string) error {
	if output == "" {
		t.Print(t.Style().Event(e))
		return nil
	}
	line, err := text.MessageLine(e)
	t.Print(line)
	return err
}
