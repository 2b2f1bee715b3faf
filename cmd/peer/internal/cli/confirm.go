package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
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

const passphraseEnv = "STARLING_PASSPHRASE"

// askHidden reads a line from the terminal without showing it.
func (t *terminal) askHidden(prompt string) (string, error) {
	defer t.meter.Hold()()

	tty, err := os.OpenFile(keyboardFile, os.O_RDWR, 0)
	if err != nil {
		return "", errors.New("there is no terminal to ask for a passphrase; set $" + passphraseEnv)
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
		return "", &exitStatus{code: exitInterrupted}
	}
	return typed, nil
}
