package keeper

import (
	"embed"
	"fmt"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/internal/install"
)

//go:embed launcher-amd64 launcher-arm64
var launchers embed.FS

// InstallLauncher ensures that a file holds the launcher. `FILE COMMAND ARG` then does the same as `PROGRAM COMMAND ARG`, but
// only executes the program if no keeper of the calling process's build takes the job. The launcher serves jobs whose Files are
// 3 and 4, and whose Ready is 5. After an error, use the program.
func InstallLauncher(cfg Config, file, program string) error {
	code, err := launchers.ReadFile("launcher-" + runtime.GOARCH)
	if err != nil {
		return err
	}
	if !canHoldPlace() {
		return fmt.Errorf("there is no %s", shell)
	}
	socket, err := socketOf(cfg)
	if err != nil {
		return err
	}

	settings := strings.Join([]string{program, socket.Name, shell, scriptFor(cfg, resumeScript), ""}, "\x00")
	if err := install.File(file+".settings", []byte(settings), 0o600); err != nil {
		return err
	}
	if err := install.File(file, code, 0o700); err != nil {
		return err
	}
	return unix.Access(file, unix.X_OK) // the file system may forbid programs
}
