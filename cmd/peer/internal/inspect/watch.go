package inspect

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// byAuthors adds the flags that select authors.
func byAuthors(cmd *cobra.Command, a *api.Authors) {
	cmd.Flags().StringArrayVar(&a.By, "by", nil, "only by these authors, as in user:alice, 'user:*' or loop:image")
	cmd.Flags().StringArrayVar(&a.NotBy, "not-by", nil, "not by these authors")
}

// followObjects prints the objects now, and again whenever one of the selected authors changes them.
func followObjects(ctx context.Context, c *command.Parts, req *apiv1.GetRequest, authors api.Authors, output string) error {
	if err := terminal.OneOf("-o", output, "", "name", "json"); err != nil {
		return err
	}
	states, err := c.Conn.Peer().Watch(ctx, &apiv1.WatchRequest{
		Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName(), By: authors.By, NotBy: authors.NotBy,
	})
	if err != nil {
		return err
	}
	defer states.Close()
	for states.Receive() {
		if err := printWatched(c.Term, states.Msg(), output); err != nil {
			return err
		}
	}
	if err := states.Err(); err != nil {
		return err
	}
	return errors.New("the peer stopped")
}

func printWatched(t *terminal.Terminal, o *apiv1.ObjectState, output string) error {
	switch {
	case output == "name":
		t.Print(client.KeyOf(o.GetObject().GetKey()).String() + "\n")
	case output == "json" && !o.GetGone():
		shown, err := text.ObjectJSON(o.GetObject())
		if err != nil {
			return err
		}
		t.Print(shown)
	default:
		t.Print(t.Style().Watched(o))
	}
	return nil
}
