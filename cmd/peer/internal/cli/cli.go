package cli

import (
	"context"
	"os"
	"time"
)

// Build describes the program that runs the commands.
type Build struct {
	Version    string
	ReleaseKey string // the public key that signs releases; may be empty
}

// Run runs a command line with the terminal and the environment of this process, and returns its exit code.
func Run(ctx context.Context, build Build, args []string) int {
	term := &terminal{in: os.Stdin, out: os.Stdout, errs: os.Stderr, color: colored(), width: columns(), clock: clock{time.Now}}
	return newCLI(build, term, os.Getenv).execute(ctx, args)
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

func newCLI(build Build, term *terminal, env func(string) string) *cli {
	conn := &connection{env: env, term: term}
	keys := &resolver{conn: conn, term: term}
	return &cli{
		build: build, env: env, clock: term.clock, computer: thisComputer(),
		term: term, conn: conn, keys: keys, complete: &completer{conn: conn, keys: keys},
	}
}
