package cli

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/term"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/internal/base/progress"
)

// terminal reads the standard input, and prints answers and messages.
type terminal struct {
	in        io.Reader
	out, errs io.Writer
	rawOut    io.Writer       // out without its checks, for programs that need the terminal itself
	rawErrs   io.Writer       // likewise for errs
	meter     *progress.Meter // nil unless errs is a terminal
	color     bool
	width     int // of the output's terminal; 0 if the output is no terminal
	// redrawn says that a live view shows the notes below the answer, and cuts the answer first. timeless says that it only compares
	// the answer with the last, so the times of observations are left out.
	redrawn, timeless bool

	clock clock        // for ages
	kinds *api.Catalog // for the columns of custom kinds; nil until the resolver has asked the peer
}

// colored reports whether the output is a terminal that shows colours and whose user hasn't disabled them
// (https://no-color.org).
func colored() bool {
	return term.IsTerminal(int(os.Stdout.Fd())) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// columns returns the width of the output's terminal, or 0 if the output is no terminal.
func columns() int {
	width, _, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0
	}
	return width
}

func (t *terminal) style() text.Style {
	return text.Style{Now: t.clock.now(), Color: t.color, Width: t.width, Kinds: t.kinds}
}

func (t *terminal) print(s string) { _, _ = io.WriteString(t.out, text.Visible(s)) } // the output keeps its first error

func (t *terminal) say(format string, args ...any) { t.note(fmt.Sprintf(format+"\n", args...)) }

// note prints to the standard error output, so that a pipe gets only the answer.
func (t *terminal) note(s string) { _, _ = io.WriteString(t.errs, text.Visible(s)) }

// view prints, beside the answer, which machines were unreachable.
func (t *terminal) view(v *apiv1.View) { t.note(t.style().View(v)) }

func terminalSize(fd int) *apiv1.TerminalSize {
	width, height, err := term.GetSize(fd)
	if err != nil {
		return nil // the command gets its system's default size
	}
	return &apiv1.TerminalSize{Width: uint32(width), Height: uint32(height)}
}
