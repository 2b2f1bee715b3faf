package command

import (
	"context"
	"fmt"
	"io"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/kinds/level"
)

// Build describes the program that runs the commands.
type Build struct {
	Version    string
	ReleaseKey string // the public key that signs releases; may be empty
}

// Parts holds the parts that all commands share.
type Parts struct {
	Build    Build
	Env      func(string) string
	Clock    terminal.Clock
	Computer Computer

	Term     *terminal.Terminal
	Conn     *Connection
	Keys     *Resolver
	Complete *Completer

	dryRun  dryRun
	reveal  bool
	consent consent
}

// NewParts returns the parts for one command line. They connect to a peer only when a command needs it.
func NewParts(build Build, term *terminal.Terminal, env func(string) string, on Computer) *Parts {
	conn := &Connection{env: env, term: term}
	keys := &Resolver{conn: conn, term: term, hosts: map[api.Key]hosting{}}
	return &Parts{
		Build: build, Env: env, Clock: term.Clock, Computer: on,
		Term: term, Conn: conn, Keys: keys, Complete: &Completer{conn: conn, keys: keys},
	}
}

// Passphrase reads a passphrase from the environment or the terminal.
func (c *Parts) Passphrase(prompt string) (string, error) {
	if given := c.Env(terminal.PassphraseEnv); given != "" {
		return given, nil
	}
	return c.Term.AskHidden(prompt)
}

// Change writes a change set and prints the result. In a dry run, it prints the plan instead.
func (c *Parts) Change(ctx context.Context, message string, edits ...*apiv1.Edit) error {
	req := &apiv1.ApplyRequest{Edits: edits, Message: message, Author: c.Conn.Author(), Now: c.consent.now}
	if c.dryRun {
		_, err := c.Plan(ctx, req, "")
		return err
	}

	done, err := c.AskingPeer().Apply(ctx, req)
	if err != nil {
		return err
	}
	c.Term.Applied(done)
	return nil
}

// Revisions returns the revisions of the project that a request names.
func (c *Parts) Revisions(ctx context.Context, req *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
	req.Revisions = true
	got, err := c.Conn.Peer().History(ctx, req)
	if len(got.GetEntries()) > 0 {
		return nil, api.Errorf(api.Invalid, "the peer of %s is too old for the revisions of a project; run `peer upgrade`",
			got.GetView().GetMachine())
	}
	return got, err
}

// CheckPeers fails if a peer is so old that it would ignore a feature of this release, and do something else. meanwhile says what works
// without the feature.
func (c *Parts) CheckPeers(ctx context.Context, feature, meanwhile string) error {
	machines, err := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	for _, m := range machines.GetObjects() {
		if level.Lacks(m.GetStatus(), level.Privacy) && !m.GetDeleting() {
			return fmt.Errorf("the peer of %s is too old for %s; run `peer upgrade`. Until then, %s", m.GetKey().GetName(), feature, meanwhile)
		}
	}
	return err
}

// Workloads returns a session that acts and prints for this command line.
func (c *Parts) Workloads() Workloads {
	return Workloads{Peer: c.Conn.Peer(), Author: c.Conn.Author(), Out: c.Term.Logs(), Say: c.Term.Say}
}

// Fork returns the parts for another command line, with their own terminal and caches. They share the connection to the peer.
func (c *Parts) Fork(in io.Reader, out io.Writer) *Parts {
	forked := NewParts(c.Build, &terminal.Terminal{In: in, Out: out, Errs: out, Clock: c.Clock}, c.Env, c.Computer)
	forked.Conn.client, forked.Conn.inherited = c.Conn.Peer(), c.Conn.Author()
	return forked
}
