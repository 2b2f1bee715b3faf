package terminal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"starling.dev/starling/internal/progress"
)

// Interruptible returns the result of a call that may block, or the error of ctx once that ends. The kernel can't
// interrupt a call on a terminal or an inherited pipe, so the call then ends with the program.
func Interruptible[T any](ctx context.Context, call func() (T, error)) (value T, err error) {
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

// Input returns the standard input as a reader that fails once ctx ends.
func (t *Terminal) Input(ctx context.Context) io.Reader { return InterruptibleReader(ctx, t.In) }

// InterruptibleReader returns a reader that fails once ctx ends.
func InterruptibleReader(ctx context.Context, from io.Reader) io.Reader { return input{ctx, from} }

type input struct {
	ctx  context.Context
	from io.Reader
}

func (in input) Read(to []byte) (int, error) {
	if IsTerminal(in.from) {
		defer progress.Hold(in.ctx)()
	}

	buffer := make([]byte, len(to)) // an abandoned read must not write to the caller's
	n, err := Interruptible(in.ctx, func() (int, error) { return in.from.Read(buffer) })
	return copy(to, buffer[:n]), err
}

// StdinName is the file name that means the standard input.
const StdinName = "-"

// Open opens a file, or the standard input for [StdinName].
func (t *Terminal) Open(ctx context.Context, file string) (io.ReadCloser, error) {
	switch file {
	case "":
		return nil, errors.New("the file's name is empty; name the archive, or - for the standard input")
	case StdinName:
		return io.NopCloser(t.Input(ctx)), nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("read the file: %w", err)
	}
	return f, nil
}
