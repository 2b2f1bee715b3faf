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

// rawTerminal connects the terminal to a command. The command gets each key as it is typed, and the terminal's
// size now and whenever it changes. The caller must call restore when the command has ended.
func rawTerminal(ctx context.Context, t *terminal.Terminal, start *apiv1.ExecStart, s *execStream) (restore func(), err error) {
	in, ok := t.In.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return nil, errors.New("-t needs a terminal, but the standard input is not one; leave -t out")
	}
	fd := int(in.Fd())
	start.Size = terminal.Size(terminal.ScreenOf(fd))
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
