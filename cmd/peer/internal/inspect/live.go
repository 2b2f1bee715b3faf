package inspect

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/internal/syncs"
)

// frame prints one answer, as text or in the format of -o. A live view calls it several times.
type frame func(t *terminal.Terminal, output string) error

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
func (v liveView) show(ctx context.Context, t *terminal.Terminal, watch bool) error {
	if err := terminal.KnownOutput(v.output); err != nil {
		return err
	}
	if watch {
		v.size, v.pause = screenSize, syncs.After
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
func (v liveView) run(ctx context.Context, t *terminal.Terminal) error {
	still, last := *t, rendered{}
	opened := t.Clock.Now()
	still.Clock.Now, still.Timeless = func() time.Time { return opened }, true // so that growing ages are no change

	for first := true; ; first = false {
		began := t.Clock.Now()
		answer, err := v.ask(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && first:
			return err
		case err != nil:
			answer = func(t *terminal.Terminal, _ string) error { t.Exit(ctx, err); return nil }
		}

		if rows, columns := v.size(); rows > 0 && v.output == "" {
			sized := *t
			sized.Width, sized.Redrawn = columns, true
			_, _ = io.WriteString(t.Out, redraw(render(sized, answer, ""), rows, first)) // execute reports an error
		} else if now := render(still, answer, v.output); now != last || first {
			if !first && err == nil {
				t.Print(map[string]string{"": "\n", "yaml": "---\n"}[v.output])
			}
			if err := answer(t, v.output); err != nil {
				return err
			}
			last = now
		}

		// A large cluster spends at most a quarter of its time on a view.
		if !v.pause(ctx, max(time.Second, 3*(t.Clock.Now().Sub(began)-v.measures))) {
			return ctx.Err()
		}
	}
}

// rendered is an answer as it is printed.
type rendered struct{ text, notes string }

func render(t terminal.Terminal, answer frame, output string) rendered {
	var text, notes strings.Builder
	t.Out, t.Errs = &text, &notes
	_ = answer(&t, output) // only the formats of -o can fail, and they do so again when they are printed
	return rendered{text.String(), notes.String()}
}

// fit returns at most some lines of an answer. Its notes keep up to half of them, since they name the gaps in it.
func (r rendered) fit(room int) []string {
	split := func(s string) []string { return slices.Collect(strings.Lines(s)) }
	shorten := func(lines []string, most int) []string {
		if len(lines) <= most || most == 0 {
			return lines[:min(len(lines), most)]
		}
		return append(lines[:most-1], fmt.Sprintf("… and %d more lines", len(lines)-most+1))
	}

	text := split(r.text)
	notes := shorten(split(r.notes), max(room-len(text), (room+1)/2))
	return append(shorten(text, room-len(notes)), notes...)
}

// redraw returns the sequences that replace a terminal's contents by a text, without flicker. They cut it to the rows and columns, and
// leave no mode changed, so an interruption needs no cleanup.
func redraw(r rendered, rows int, first bool) string {
	const (
		home, clearLine, clearBelow = "\x1b[H", "\x1b[2K", "\x1b[J"
		wrapOff, wrapOn             = "\x1b[?7l", "\x1b[?7h"
	)

	var b strings.Builder
	if first {
		b.WriteString(strings.Repeat("\n", rows)) // the earlier output stays in the scrollback
	}
	b.WriteString(home + wrapOff)
	for _, line := range r.fit(max(rows-1, 1)) { // the last row is for the cursor
		b.WriteString(clearLine + strings.TrimSuffix(line, "\n") + "\n")
	}
	return b.String() + wrapOn + clearBelow
}
