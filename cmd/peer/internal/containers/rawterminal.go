package containers

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/term"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// inputTerminal returns the descriptor of the standard input, which must be a terminal.
func inputTerminal(t *terminal.Terminal) (int, error) {
	in, ok := t.In.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return 0, errors.New("-t needs a terminal, but the standard input is not one; leave -t out")
	}
	return int(in.Fd()), nil
}

// measureTerminal adds the terminal's size to a command that asks for a terminal.
func measureTerminal(t *terminal.Terminal, start *apiv1.ExecStart) error {
	if !start.GetTty() {
		return nil
	}

	fd, err := inputTerminal(t)
	if err == nil {
		start.Size = terminal.Size(terminal.ScreenOf(fd))
	}
	return err
}

// rawTerminal connects the terminal to a command. The command gets each key as it is typed, and the terminal's
// size whenever it changes. The caller must call restore when the command has ended.
func rawTerminal(ctx context.Context, t *terminal.Terminal, s *execStream) (restore func(), err error) {
	fd, err := inputTerminal(t)
	if err != nil {
		return nil, err
	}
	before, err := term.MakeRaw(fd)
	if err != nil {
		return nil, fmt.Errorf("set the terminal to raw mode: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	terminal.OnResize(ctx, func() { s.send(&apiv1.ExecInput{Resize: terminal.Size(terminal.ScreenOf(fd))}) })
	return func() {
		cancel()
		_ = term.Restore(fd, before) // if this fails, the terminal is gone
	}, nil
}
