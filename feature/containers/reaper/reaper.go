package reaper

import (
	"embed"
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/internal/install"
)

//go:embed reaper-amd64 reaper-arm64
var programs embed.FS

func program() ([]byte, error) {
	code, err := programs.ReadFile("reaper-" + runtime.GOARCH)
	if err != nil {
		return nil, fmt.Errorf("there is no reaper for %s; remove `reaper` and `stdin` from the container", runtime.GOARCH)
	}
	return code, nil
}

// Install ensures that a file holds the reaper, for containers to mount. Running containers keep the file that they have.
func Install(file string) error {
	code, err := program()
	if err != nil {
		return err
	}
	if err := install.File(file, code, 0o755); err != nil {
		return fmt.Errorf("install the reaper: %w", err)
	}
	return nil
}

// Run implements `peer reaper STDIN PROGRAM [ARG...]`. It replaces the process with the reaper, which exits as the
// program does. Run returns only if the reaper can't start.
func Run(args []string) error {
	if len(args) < 2 {
		return errors.New("the container has no command")
	}
	code, err := program()
	if err != nil {
		return err
	}

	fd, err := unix.MemfdCreate("reaper", unix.MFD_CLOEXEC)
	if err == nil {
		defer unix.Close(fd)
		_, err = unix.Write(fd, code)
	}
	if err == nil {
		err = unix.Exec(fmt.Sprint("/proc/self/fd/", fd), append([]string{os.Args[0], "reaper"}, args...), os.Environ())
	}
	return fmt.Errorf("start the reaper: %w", err)
}
