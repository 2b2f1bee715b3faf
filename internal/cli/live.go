package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"starling.dev/starling/internal/wake"
)

// frame prints one answer, as text or in the format of -o. A live view calls it several times.
type frame func(t *terminal, output string) error

// liveView shows the answers to a question until the user interrupts it. On a terminal, each replaces the last. Otherwise, and with
// -o, an answer is printed if it differs from the last.
type liveView struct {
	ask    func(context.Context) (frame, error)
	output string
	// measures is how long the question takes by design.
	measures time.Duration

	// size returns the rows of the terminal and its columns, or zeros without one. pause returns false if the context ends first.
	size  func() (rows, columns int)
	pause func(context.Context, time.Duration) bool
}

// show asks once and prints the answer, or with watch keeps it up to date.
func (v liveView) show(ctx context.Context, t *terminal, watch bool) error {
	if err := knownOutput(v.output); err != nil {
		return err
	}
	if watch {
		v.size, v.pause = screenSize, wake.After
		return v.run(ctx, t)
	}

	answer, err := v.ask(ctx)
	if err != nil {
		return err
	}
	return answer(t, v.output)
}

func screenSize() (rows, columns int) {
	columns, rows, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil || os.Getenv("TERM") == "dumb" {
		return 0, 0
	}
	return rows, columns
}

// run fails only if the first question does. Later errors are shown like answers, since a peer may restart.
func (v liveView) run(ctx context.Context, t *terminal) error {
	still, last := *t, ""
	opened := t.clock.now()
	still.clock.now = func() time.Time { return opened } // so that growing ages are no change

	for first := true; ; first = false {
		began := t.clock.now()
		answer, err := v.ask(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && first:
			return err
		case err != nil:
			answer = func(t *terminal, _ string) error { t.exit(ctx, err); return nil }
		}

		if rows, columns := v.size(); rows > 0 && v.output == "" {
			sized := *t
			sized.width = columns
			_, _ = io.WriteString(t.out, redraw(render(sized, answer), rows, first)) // execute reports an error
		} else if now := render(still, answer); now != last || first {
			if !first && err == nil {
				t.print(map[string]string{"": "\n", "yaml": "---\n"}[v.output])
			}
			if err := answer(t, v.output); err != nil {
				return err
			}
			last = now
		}

		// A large cluster spends at most a quarter of its time on a view.
		if !v.pause(ctx, max(time.Second, 3*(t.clock.now().Sub(began)-v.measures))) {
			return ctx.Err()
		}
	}
}

// render returns the text of an answer, with its messages.
func render(t terminal, answer frame) string {
	var text strings.Builder
	t.out, t.errs = &text, &text
	_ = answer(&t, "") // only the formats of -o can fail
	return text.String()
}

// redraw returns the sequences that replace a terminal's contents by a text, without flicker. They cut it to the rows and columns, and
// leave no mode changed, so an interruption needs no cleanup.
func redraw(text string, rows int, first bool) string {
	const (
		home, clearLine, clearBelow = "\x1b[H", "\x1b[2K", "\x1b[J"
		wrapOff, wrapOn             = "\x1b[?7l", "\x1b[?7h"
	)

	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if room := max(rows-1, 1); len(lines) > room { // the last row is for the cursor
		lines = append(lines[:room-1], fmt.Sprintf("… and %d more lines", len(lines)-room+1))
	}

	var b strings.Builder
	if first {
		b.WriteString(strings.Repeat("\n", rows)) // what was there stays in the scrollback
	}
	b.WriteString(home + wrapOff)
	for _, line := range lines {
		b.WriteString(clearLine + line + "\n")
	}
	return b.String() + wrapOn + clearBelow
}
