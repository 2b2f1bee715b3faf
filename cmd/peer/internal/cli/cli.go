package cli

import (
	"context"
	"io"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/workloads"
)

// Build describes the program that runs the commands.
type Build struct {
	Version    string
	ReleaseKey string // the public key that signs releases; may be empty
}

// cli holds the parts that all commands share.
type cli struct {
	build    Build
	env      func(string) string
	clock    clock
	computer computer

	term     *terminal
	conn     *connection
	keys     *resolver
	complete *completer
}

func newCLI(build Build, term *terminal, env func(string) string, on computer) *cli {
	conn := &connection{env: env, term: term}
	keys := &resolver{conn: conn, term: term}
	return &cli{
		build: build, env: env, clock: term.clock, computer: on,
		term: term, conn: conn, keys: keys, complete: &completer{conn: conn, keys: keys},
	}
}

// passphrase reads a passphrase from the environment or the terminal.
func (c *cli) passphrase(prompt string) (string, error) {
	if given := c.env(passphraseEnv); given != "" {
		return given, nil
	}
	return c.term.askHidden(prompt)
}

// change writes a change set and prints the result.
func (c *cli) change(ctx context.Context, message string, edits ...*apiv1.Edit) error {
	done, err := c.conn.changed(ctx, message, edits...)
	if err != nil {
		return err
	}
	c.term.applied(done)
	return nil
}

func (c *cli) workloads() workloads.Session {
	return workloads.Session{Peer: c.conn.peer(), Author: c.conn.author(), Out: c.term.out, Say: c.term.say}
}

// fork returns the parts for another command line, with their own terminal and caches. They share the connection to the peer.
func (c *cli) fork(in io.Reader, out io.Writer) *cli {
	forked := newCLI(c.build, &terminal{in: in, out: out, errs: out, clock: c.clock}, c.env, c.computer)
	forked.conn.client, forked.conn.inherited = c.conn.peer(), c.conn.author()
	return forked
}
