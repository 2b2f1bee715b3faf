package cli

import (
	"context"
	"io"
	"strings"
)

// hasTerminal reports whether a person can answer questions.
func (t *terminal) hasTerminal() bool { return isTerminal(t.in) }

// confirm asks a question, and reports whether the answer on the standard input is yes. No answer means no.
func (t *terminal) confirm(ctx context.Context, question string) bool {
	t.note(question + " [y/N] ")
	var answer []byte
	for in, next := t.input(ctx), make([]byte, 1); ; answer = append(answer, next[0]) { // a buffer would swallow the next answer
		if _, err := io.ReadFull(in, next); err != nil {
			t.note("\n")
			break
		}
		if next[0] == '\n' {
			break
		}
	}
	word := strings.ToLower(strings.TrimSpace(string(answer)))
	return word == "y" || word == "yes"
}
