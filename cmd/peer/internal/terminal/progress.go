package terminal

import (
	"context"
	"os"
	"sync"

	"golang.org/x/term"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/progress"
)

// StartProgress passes all output through a meter, if the standard error output is a terminal. The caller must call stop.
func (t *Terminal) StartProgress(ctx context.Context, env func(string) string) (_ context.Context, stop func()) {
	if !IsTerminal(t.Errs) || env("TERM") == "dumb" {
		return ctx, func() {}
	}

	fd := int(t.Errs.(*os.File).Fd())
	t.Meter = progress.New(t.Errs, func() int {
		width, _, err := term.GetSize(fd)
		switch {
		case !IsOurs(fd):
			return 0
		case err != nil || width == 0: // as on a serial line
			return 80
		}
		return width
	}, api.FormatDuration)
	t.Out, t.Errs = t.Meter.Beside(t.Out, IsTerminal(t.Out)), t.Meter.Beside(t.Errs, true)

	drawing, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { t.Meter.Run(drawing) })
	return progress.With(ctx, t.Meter), func() {
		cancel()
		running.Wait()
	}
}

// IsTerminal reports whether a reader or writer is a terminal.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
