package terminal

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/term"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/internal/progress"
)

// Terminal reads the standard input, and prints answers and messages.
type Terminal struct {
	In        io.Reader
	Out, Errs io.Writer
	RawOut    io.Writer       // Out without its checks, for programs that need the terminal itself
	RawErrs   io.Writer       // likewise for Errs
	Meter     *progress.Meter // nil unless Errs is a terminal
	Color     bool
	Screen    bool // the output is a terminal
	Width     int  // of the output's terminal; 0 if the output is no terminal
	wide      bool // tables keep their whole values, whatever the width
	// Redrawn says that a live view shows the notes below the answer, and cuts the answer first. Timeless says that it only compares
	// the answer with the last, so the times of observations are left out.
	Redrawn, Timeless bool
	NamesDefault      bool // see [text.Style]

	Clock Clock        // for ages
	Kinds *api.Catalog // for the columns of custom kinds; nil until the resolver has asked the peer
}

// Colored reports whether the output is a terminal that shows colours and whose user hasn't disabled them
// (https://no-color.org).
func Colored() bool {
	return IsScreen() && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// Columns returns the width of the output's terminal, or 0 if the output is no terminal.
func Columns() int {
	width, _, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// Style returns the style in which answers are printed.
func (t *Terminal) Style() text.Style {
	style := text.Style{Now: t.Clock.Now(), Color: t.Color, Kinds: t.Kinds, NamesDefault: t.NamesDefault}
	if !t.wide {
		style.Width = t.Width
	}
	return style
}

// Print prints to the standard output.
func (t *Terminal) Print(s string) { _, _ = io.WriteString(t.Out, text.Visible(s)) } // the output keeps its first error

// Say prints a line to the standard error output.
func (t *Terminal) Say(format string, args ...any) { t.Note(fmt.Sprintf(format+"\n", args...)) }

// Note prints to the standard error output, so that a pipe gets only the answer.
func (t *Terminal) Note(s string) { _, _ = io.WriteString(t.Errs, text.Visible(s)) }

// View prints, beside the answer, which machines were unreachable.
func (t *Terminal) View(v *apiv1.View) { t.Note(t.Style().View(v)) }

// Size returns the size of a terminal, or nil.
func Size(fd int) *apiv1.TerminalSize {
	width, height, err := term.GetSize(fd)
	if err != nil {
		return nil // the command gets its system's default size
	}
	return &apiv1.TerminalSize{Width: uint32(width), Height: uint32(height)}
}
