package cli

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"time"

	"google.golang.org/protobuf/proto"

	"starling.dev/starling/internal/base/wake"
)

// The files of the person's terminal, whatever the standard input and output are.
const keyboardFile, screenFile = "CONIN$", "CONOUT$"

const defaultEditor = "notepad"

// editorCommand returns the command that opens a file. The editor may have arguments.
func editorCommand(ctx context.Context, editor, file string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "cmd.exe")
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd.exe /d /s /c "` + editor + ` "` + file + `""`} // it has its own quoting
	return cmd
}

// detachFromTerminal does nothing, since programs with windows don't share the console.
func detachFromTerminal(*exec.Cmd) {}

// onResize calls changed in the background whenever the size of the terminal has changed, until ctx ends. Windows has
// no signal for that.
func onResize(ctx context.Context, changed func()) {
	screen := int(os.Stdout.Fd())
	last := terminalSize(screen)
	go func() {
		for wake.After(ctx, 250*time.Millisecond) {
			size := terminalSize(screen)
			if !proto.Equal(size, last) {
				last = size
				changed()
			}
		}
	}()
}

// screenOf returns the descriptor that tells the size of the terminal with this input. Only an output has a size.
func screenOf(int) int { return int(os.Stdout.Fd()) }

// isOurs reports whether this program may draw on a terminal. Windows has no background jobs.
func isOurs(int) bool { return true }
