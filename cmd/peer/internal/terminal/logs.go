package terminal

import (
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"starling.dev/starling/client/text"
	"starling.dev/starling/internal/lazy"
)

// IsScreen reports whether the standard output is a terminal.
func IsScreen() bool { return term.IsTerminal(int(os.Stdout.Fd())) }

// Logs returns the writer for the output of containers, which takes whole lines. A file or a pipe gets the bytes as they are.
// A terminal would obey them, so it gets only the colours, and all other control characters as text.
func (t *Terminal) Logs() io.Writer {
	if !t.Screen {
		return t.Out
	}
	return screenLogs{t.Out}
}

type screenLogs struct{ out io.Writer }

// Write implements [io.Writer].
func (s screenLogs) Write(lines []byte) (int, error) {
	var shown strings.Builder
	for line := range strings.Lines(string(lines)) {
		shown.WriteString(forScreen(line))
	}

	if _, err := io.WriteString(s.out, shown.String()); err != nil {
		return 0, err
	}
	return len(lines), nil
}

// colors matches the sequences that set colours and styles.
var colors = lazy.Regexp(`\x1b\[[0-9;:]*m`)

const resetColors = "\x1b[0m"

// forScreen returns a line whose colours end with it, so that it can't hide the lines of other pods.
func forScreen(line string) string {
	line = strings.TrimRight(line, "\r\n")

	var b strings.Builder
	done, last := 0, resetColors
	for _, at := range colors().FindAllStringIndex(line, -1) {
		last = line[at[0]:at[1]]
		b.WriteString(text.Visible(line[done:at[0]]))
		b.WriteString(last)
		done = at[1]
	}
	b.WriteString(text.Visible(line[done:]))

	if last != resetColors {
		b.WriteString(resetColors)
	}
	return b.String() + "\n"
}
