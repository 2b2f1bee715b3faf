package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/alert"
)

// AlertCommand returns `peer alert`.
func AlertCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{
		Use: "alert", Short: "Test and silence alerts",
		Long: "Alerts are declared in specs; see `peer explain alert`.",
	})
	cmd.AddCommand(alertTestCommand(c), alertSilenceCommand(c), alertUnsilenceCommand(c))
	return cmd
}

// findAlert returns the alert that a person has named.
func findAlert(ctx context.Context, c *command.Parts, name string) (*apiv1.Object, error) {
	key, err := c.Keys.OfKind(ctx, "Alert", name)
	if err != nil {
		return nil, err
	}
	return c.Conn.GetOne(ctx, key)
}

func alertSpec(o *apiv1.Object) alert.Spec {
	return alert.SpecOf(client.KeyOf(o.GetKey()), o.GetFields())
}

func patchAlert(ctx context.Context, c *command.Parts, o *apiv1.Object, note string, set api.Fields, unset []string) error {
	_, err := c.Conn.Peer().Apply(ctx, &apiv1.ApplyRequest{
		Author: c.Conn.Author(), Message: note,
		Edits: []*apiv1.Edit{{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: o.GetKey(), Fields: set, Unset: unset}},
	})
	return err
}

func alertTestCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "test ALERT", Short: "Send a test message and a heartbeat, and wait for the result",
		Example: "  peer alert test ops", Args: command.ExactArgs(1, "one alert"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := findAlert(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}

			number := max(alertSpec(o).Test, alert.StatusOf(o.GetStatus()).Tested) + 1
			if err := patchAlert(cmd.Context(), c, o, "test", api.Fields{alert.FieldTest: api.Int(number)}, nil); err != nil {
				return err
			}
			return awaitAlertTest(cmd.Context(), c, o.GetKey(), number)
		},
	}
}

func awaitAlertTest(ctx context.Context, c *command.Parts, key *apiv1.Key, number int64) error {
	const poll, patience, slow = 200 * time.Millisecond, 90 * time.Second, 10

	name := client.KeyOf(key)
	for polls := 0; polls < int(patience/poll) && syncs.After(ctx, poll); polls++ {
		o, err := c.Conn.GetOne(ctx, key)
		if err != nil {
			return err
		}

		switch status := alert.StatusOf(o.GetStatus()); {
		case status.Tested >= number && status.TestFailure != "":
			return fmt.Errorf("%s: the test from %s has failed: %s", name, status.Sender, status.TestFailure)
		case status.Tested >= number:
			c.Term.Print(fmt.Sprintf("%s: %s has sent the test, and the receiver has accepted it\n", name, status.Sender))
			if status.Format.Reason != "" {
				c.Term.Say("warning: the test may reach nobody; %s", status.Format.Reason)
			}
			return nil
		case polls == slow:
			c.Term.Say("%s: waiting for the receiver", name)
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%s: no machine has sent the test yet; see `peer why %[1]s`", name)
}

func alertSilenceCommand(c *command.Parts) *cobra.Command {
	var length, note string
	cmd := &cobra.Command{
		Use: "silence ALERT [PROBLEM...]", Short: "Hold back the messages about some problems for a time",
		Long: "Hold back the messages about some problems, or about all. A problem that outlasts the silence is announced then.\n" +
			"Name problems by code, kind, object or ID, as in spec.only. `peer why alert/NAME` shows the silences.",
		Example: "  peer alert silence ops machine/m2 --for 2h -m \"new disk\"\n  peer alert silence ops --for 30m",
		Args:    someAlertArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := terminal.ParseDuration(length)
			if err != nil || d <= 0 {
				return fmt.Errorf("--for: %q is not the length of a silence; write it as in 30m, 12h or 2d", length)
			}
			o, err := findAlert(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}

			now, match := c.Clock.Now(), args[1:]
			until := now.Add(d).Truncate(time.Second)
			unset := silenceFields(o, func(s alert.Silence) bool { return !now.Before(s.Until) || sameProblems(s, match) })
			at := api.Child(alert.FieldSilences, now.UTC().Format("s20060102-150405")+fmt.Sprintf("-%d", now.Nanosecond()/1000))
			set := api.Fields{at + ".until": api.Time(until)}
			if len(match) > 0 {
				set[at+".match"] = api.List(match...)
			}
			if note != "" {
				set[at+".note"] = api.Str(note)
			}

			if err := patchAlert(cmd.Context(), c, o, strings.TrimSuffix("silence: "+note, ": "), set, unset); err != nil {
				return err
			}
			end := until.UTC().Format(time.DateTime + " MST")
			c.Term.Print(fmt.Sprintf("%s: silenced %s until %s\n", client.KeyOf(o.GetKey()), problemNames(match), end))
			return nil
		},
	}
	cmd.Flags().StringVar(&length, "for", "1h", "how long the silence lasts, a `DURATION`")
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note that says why")
	return cmd
}

func alertUnsilenceCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "unsilence ALERT [PROBLEM...]", Short: "End the silence of some problems, or all silences",
		Example: "  peer alert unsilence ops machine/m2", Args: someAlertArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := findAlert(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}

			key, match := client.KeyOf(o.GetKey()), args[1:]
			ends := func(s alert.Silence) bool { return len(match) == 0 || sameProblems(s, match) }
			unset := silenceFields(o, ends)
			if len(unset) == 0 {
				return fmt.Errorf("%s has no such silence; `peer why %[1]s` shows its silences", key)
			}
			if err := patchAlert(cmd.Context(), c, o, "unsilence", nil, unset); err != nil {
				return err
			}
			for _, s := range alertSpec(o).Silences {
				if ends(s) && c.Clock.Now().Before(s.Until) {
					c.Term.Print(fmt.Sprintf("%s: ended the silence of %s\n", key, problemNames(s.Match)))
				} else if ends(s) {
					c.Term.Print(fmt.Sprintf("%s: the silence of %s had already ended\n", key, problemNames(s.Match)))
				}
			}
			return nil
		},
	}
}

func someAlertArgs(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return errors.New("name an alert; `peer get alerts` lists them")
	}
	return nil
}

func sameProblems(s alert.Silence, match []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(s.Match)), slices.Sorted(slices.Values(match)))
}

func problemNames(match []string) string {
	if len(match) == 0 {
		return "everything"
	}
	return strings.Join(match, ", ")
}

// silenceFields returns the paths of the fields of some of an alert's silences.
func silenceFields(o *apiv1.Object, selects func(alert.Silence) bool) (paths []string) {
	for _, s := range alertSpec(o).Silences {
		at := api.Child(alert.FieldSilences, s.Name)
		for _, path := range api.Fields(o.GetFields()).Paths() {
			if selects(s) && api.Below(path, at) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}
