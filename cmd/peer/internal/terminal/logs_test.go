package terminal

import (
	"io"
	"strings"
	"testing"
)

func TestLogsKeepOnlyTheirColorsOnATerminal(t *testing.T) {
	for line, onScreen := range map[string]string{
		"plain\tand ü\n":                      "plain\tand ü\n",
		"from a tty\r\n":                      "from a tty\n",
		"\x1b[1;38;5;196mred\x1b[0m\n":        "\x1b[1;38;5;196mred\x1b[0m\n",
		"\x1b[8mhides the next lines\n":       "\x1b[8mhides the next lines\x1b[0m\n",
		"\x1b[2J\x1b[1Aclears\n":              `\x1b[2J\x1b[1Aclears` + "\n",
		"\x1b]52;c;cm0gLXJmCg==\aclipboard\n": `\x1b]52;c;cm0gLXJmCg==\aclipboard` + "\n",
		"\x1b[>4;2mkeyboard\n":                `\x1b[>4;2mkeyboard` + "\n",
		"evil\rgood\b\n":                      `evil\rgood\b` + "\n",
		"\u009b2J \x9b2J \u202egnp\n":         `\u009b2J ` + "\ufffd2J " + `\u202egnp` + "\n",
	} {
		for screen, want := range map[bool]string{true: onScreen, false: line} {
			var got strings.Builder
			n, err := io.WriteString((&Terminal{Out: &got, Screen: screen}).Logs(), line)
			if got.String() != want || n != len(line) || err != nil {
				t.Errorf("%q, on a terminal %t: got %q (%d, %v), want %q", line, screen, got.String(), n, err, want)
			}
		}
	}
}
