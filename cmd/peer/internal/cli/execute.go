package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/local"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// Run runs a command line with the terminal and the environment of this process, and returns its exit code.
func Run(ctx context.Context, build command.Build, args []string) int {
	term := &terminal.Terminal{
		In: os.Stdin, Out: os.Stdout, Errs: os.Stderr,
		Color: terminal.Colored(), Screen: terminal.IsScreen(), Width: terminal.Columns(), Clock: terminal.SystemClock(),
	}
	return runLine(ctx, command.NewParts(build, term, os.Getenv, local.ThisComputer()), args)
}

// runLine runs a command line and returns its exit code. A command ends and fails once its output can't be written.
func runLine(ctx context.Context, c *command.Parts, args []string) int {
	running, stop := context.WithCancel(ctx)
	defer stop()

	c.Term.RawOut, c.Term.RawErrs = c.Term.Out, c.Term.Errs
	running, stopProgress := c.Term.StartProgress(running, c.Env)
	out := &output{ctx: ctx, to: c.Term.Out, stop: stop}
	c.Term.Out = out

	root := rootCommand(c)
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		c.Complete.Register(root) // it visits every command, which would slow down all other starts
	}
	root.SetArgs(args)
	if cmd, words, err := root.Find(args); err == nil {
		command.AcceptSynonyms(cmd)
		for _, name := range command.Overridden(cmd, words) {
			c.Term.Say("note: --%s takes one value, so only the last one counts", name) // the values may be secret
		}
	}
	err := root.ExecuteContext(running)
	if status := (*exit.Status)(nil); errors.As(err, &status) {
		status.Err = c.Keys.ExplainUnmatched(running, status.Err)
	} else {
		err = c.Keys.ExplainUnmatched(running, err)
	}
	stopProgress()

	if failed := out.failure(); failed != nil {
		err = fmt.Errorf("the output is incomplete: %w", failed)
	}
	return c.Term.Exit(ctx, err)
}

// output is the standard output. It remembers the first error, so that commands need not check each write.
type output struct {
	ctx  context.Context // ends a write that is blocked
	to   io.Writer
	stop func() // ends the command

	mu  sync.Mutex // guards err, and orders the writes
	err error
}

func (o *output) Write(data []byte) (n int, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.err != nil || len(data) == 0 {
		return 0, o.err
	}

	write := func() (int, error) { return o.to.Write(data) }
	if o.ctx.Err() != nil { // the last words of an interrupted command
		n, o.err = write()
	} else {
		n, o.err = terminal.Interruptible(o.ctx, write)
	}

	if o.err != nil {
		o.stop()
	}
	return n, o.err
}

func (o *output) failure() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}
