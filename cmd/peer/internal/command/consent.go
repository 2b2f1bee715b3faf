package command

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// The peer decides which requests need a person's consent, and lists the reasons. This file only asks.

// consent holds the flags --yes and --now.
type consent struct{ agreed, now bool }

// AddYesFlag gives --yes to a command that writes through [Parts.AskingPeer] or [Parts.WithConsent].
func (c *Parts) AddYesFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&c.consent.agreed, "yes", "y", false, "don't ask before data is deleted, or a deleted name is used again")
}

// AddDeletionFlags is like [Parts.AddYesFlag], and also adds --now.
func (c *Parts) AddDeletionFlags(cmd *cobra.Command) {
	c.AddYesFlag(cmd)
	cmd.Flags().BoolVar(&c.consent.now, "now", false, "erase the data at once, also if it was deleted before; this takes the role admin")
}

// Agreed reports whether the command line has --yes.
func (c *Parts) Agreed() bool { return c.consent.agreed }

// ErasesNow reports whether the command line has --now.
func (c *Parts) ErasesNow() bool { return c.consent.now }

// WithConsent sends a request. If the peer wants it confirmed, WithConsent prints the reasons, asks, and sends it again.
func (c *Parts) WithConsent(ctx context.Context, send func(confirmed bool) error) error {
	err := send(false)
	question, ok := errors.AsType[*api.Error](client.AsError(err))
	if !ok || question.Code != api.Unconfirmed {
		return err
	}

	for _, loss := range question.Problems {
		c.Term.Say("%s", loss)
	}
	switch {
	case c.consent.agreed:
	case !c.Term.HasTerminal():
		return errors.New("nothing was changed; to go on without a terminal, add --yes")
	case !c.Term.Confirm(ctx, "Go on?"):
		return errors.New("nothing was changed")
	}
	return send(true)
}

// AskingPeer returns a client whose Apply gets the person's consent if a change set needs it.
func (c *Parts) AskingPeer() *client.Client {
	peer := *c.Conn.Peer()
	peer.StarlingClient = asking{c.Conn.Peer(), c}
	return &peer
}

type asking struct {
	*client.Client
	parts *Parts
}

// Apply writes a change set.
func (a asking) Apply(ctx context.Context, req *apiv1.ApplyRequest) (done *apiv1.ApplyResponse, err error) {
	err = a.parts.WithConsent(ctx, func(confirmed bool) (err error) {
		req.Confirmed = req.Confirmed || confirmed
		done, err = a.Client.Apply(ctx, req)
		return err
	})
	return done, err
}
