package cli

import (
	"context"
	"os"
	"sync"

	"golang.org/x/term"

	"starling.dev/starling/internal/base/progress"
)

// startProgress passes all output through a meter, if the standard error output is a terminal. The caller must call stop.
func (t *terminal) startProgress(ctx context.Context, env func(string) string) (_ context.Context, stop func()) {
	if !isTerminal(t.errs) || env("TERM") == "dumb" {
		return ctx, func() {}
	}

	fd := int(t.errs.(*os.File).Fd())
	t.meter = progress.New(t.errs, func() int {
		width, _, err := term.GetSize(fd)
		switch {
		case !isOurs(fd):
			return 0
		case err != nil || width == 0: // as on a serial line
			return 80
		}
		return width
	})
	t.out, t.errs = t.meter.Beside(t.out, isTerminal(t.out)), t.meter.Beside(t.errs, true)

	drawing, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { t.meter.Run(drawing) })
	return progress.With(ctx, t.meter), func() {
		cancel()
		running.Wait()
	}
}

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
