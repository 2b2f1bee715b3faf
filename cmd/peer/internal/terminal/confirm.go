package terminal

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"starling.dev/starling/cmd/peer/internal/exit"
)

// HasTerminal reports whether a person can answer questions.
func (t *Terminal) HasTerminal() bool { return IsTerminal(t.In) }

// Confirm asks a question, and reports whether the answer on the standard input is yes. No answer means no.
func (t *Terminal) Confirm(ctx context.Context, question string) bool {
	t.Note(question + " [y/N] ")
	var answer []byte
	for in, next := t.Input(ctx), make([]byte, 1); ; answer = append(answer, next[0]) { // a buffer would swallow the next answer
		if _, err := io.ReadFull(in, next); err != nil {
			t.Note("\n")
			break
		}
		if next[0] == '\n' {
			break
		}
	}
	word := strings.ToLower(strings.TrimSpace(string(answer)))
	return word == "y" || word == "yes"
}

// PassphraseEnv is the environment variable for a passphrase.
const PassphraseEnv = "STARLING_PASSPHRASE"

// AskHidden reads a line from the terminal without showing it.
func (t *Terminal) AskHidden(prompt string) (string, error) {
	defer t.Meter.Hold()()

	tty, err := os.OpenFile(keyboardFile, os.O_RDWR, 0)
	if err != nil {
		return "", errors.New("there is no terminal to ask for a passphrase; set $" + PassphraseEnv)
	}
	defer tty.Close()
	screen, err := os.OpenFile(screenFile, os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	defer screen.Close()

	before, err := term.MakeRaw(int(tty.Fd())) // so that Ctrl-C ends the input
	if err != nil {
		return "", err
	}
	defer term.Restore(int(tty.Fd()), before)
	both := struct {
		io.Reader
		io.Writer
	}{tty, screen}
	typed, err := term.NewTerminal(both, "").ReadPassword(prompt + ": ")
	if err != nil {
		return "", &exit.Status{Code: exit.Interrupted}
	}
	return typed, nil
}
