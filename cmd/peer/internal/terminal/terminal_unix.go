//go:build unix

package terminal

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
)

// The files of the person's terminal, whatever the standard input and output are.
const keyboardFile, screenFile = "/dev/tty", "/dev/tty"

// DefaultEditor is used if the environment names none.
const DefaultEditor = "vi"

// EditorCommand returns the command that opens a file. The editor may have arguments.
func EditorCommand(ctx context.Context, editor, file string) *exec.Cmd {
	return exec.CommandContext(ctx, "/bin/sh", "-c", editor+` "$1"`, "sh", file)
}

// DetachFromTerminal keeps Ctrl-C and the end of the terminal from ending a command.
func DetachFromTerminal(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// OnResize calls changed in the background whenever the size of the terminal may have changed, until ctx ends.
func OnResize(ctx context.Context, changed func()) {
	resized := make(chan os.Signal, 1) // one signal is enough, because the size is read afterwards
	signal.Notify(resized, syscall.SIGWINCH)
	go func() {
		defer signal.Stop(resized)
		for syncs.Await(ctx, resized) {
			changed()
		}
	}()
}

// ScreenOf returns the descriptor that tells the size of the terminal with this input.
func ScreenOf(input int) int { return input }

// IsOurs reports whether this program may draw on a terminal: it is no background job, and nothing has turned off the echo, as
// pagers, editors and prompts for passwords do.
func IsOurs(fd int) bool {
	own, _ := unix.Getpgid(0) // it can't fail for the process itself
	if group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err == nil && group != 0 && group != own {
		return false
	}
	mode, err := unix.IoctlGetTermios(fd, getTermios)
	return err == nil && mode.Lflag&unix.ECHO != 0
}
