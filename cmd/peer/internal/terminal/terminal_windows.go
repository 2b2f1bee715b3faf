package terminal

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"time"

	"google.golang.org/protobuf/proto"

	"starling.dev/starling/internal/syncs"
)

// The files of the person's terminal, whatever the standard input and output are.
const keyboardFile, screenFile = "CONIN$", "CONOUT$"

// DefaultEditor is used if the environment names none.
const DefaultEditor = "notepad"

// EditorCommand returns the command that opens a file. The editor may have arguments.
func EditorCommand(ctx context.Context, editor, file string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "cmd.exe")
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd.exe /d /s /c "` + editor + ` "` + file + `""`} // it has its own quoting
	return cmd
}

// DetachFromTerminal does nothing, since programs with windows don't share the console.
func DetachFromTerminal(*exec.Cmd) {}

// OnResize calls changed in the background whenever the size of the terminal has changed, until ctx ends. Windows has
// no signal for that.
func OnResize(ctx context.Context, changed func()) {
	screen := int(os.Stdout.Fd())
	last := Size(screen)
	go func() {
		for syncs.After(ctx, 250*time.Millisecond) {
			size := Size(screen)
			if !proto.Equal(size, last) {
				last = size
				changed()
			}
		}
	}()
}

// ScreenOf returns the descriptor that tells the size of the terminal with this input. Only an output has a size.
func ScreenOf(int) int { return int(os.Stdout.Fd()) }

// IsOurs reports whether this program may draw on a terminal. Windows has no background jobs.
func IsOurs(int) bool { return true }
