package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"starling.dev/starling/internal/base/progress"
)

// execute runs a command line and returns its exit code. A command ends and fails once its output can't be written.
func (c *cli) execute(ctx context.Context, args []string) int {
	running, stop := context.WithCancel(ctx)
	defer stop()

	c.term.rawOut, c.term.rawErrs = c.term.out, c.term.errs
	running, stopProgress := c.term.startProgress(running, c.env)
	out := &output{ctx: ctx, to: c.term.out, stop: stop}
	c.term.out = out

	root := rootCommand(c)
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		c.complete.register(root) // it visits every command, which would slow down all other starts
	}
	root.SetArgs(args)
	err := root.ExecuteContext(running)
	stopProgress()

	if failed := out.failure(); failed != nil {
		err = fmt.Errorf("the output is incomplete: %w", failed)
	}
	return c.term.exit(ctx, err)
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
		n, o.err = interruptible(o.ctx, write)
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

// interruptible returns the result of a call that may block, or the error of ctx once that ends. The kernel can't
// interrupt a call on a terminal or an inherited pipe, so the call then ends with the program.
func interruptible[T any](ctx context.Context, call func() (T, error)) (value T, err error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1) // so that an abandoned call can end
	go func() {
		value, err := call()
		done <- result{value, err}
	}()

	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

// input returns the standard input as a reader that fails once ctx ends.
func (t *terminal) input(ctx context.Context) io.Reader { return input{ctx, t.in} }

type input struct {
	ctx  context.Context
	from io.Reader
}

func (in input) Read(to []byte) (int, error) {
	if isTerminal(in.from) {
		defer progress.Hold(in.ctx)()
	}

	buffer := make([]byte, len(to)) // an abandoned read must not write to the caller's
	n, err := interruptible(in.ctx, func() (int, error) { return in.from.Read(buffer) })
	return copy(to, buffer[:n]), err
}
