package keeper

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const shell = "/bin/sh"

// script is the placeholder. $0 is the command, $1 its argument, and READY the number of [Config.Ready]. Standard input
// and output are the connection to the keeper. Descriptor 2 is the program's file.
//
// A line to the keeper asks the job to end. The keeper sends a [reminder], and [ended] at the job's end. If the connection
// ends without that, the keeper has died, and the script calls DIED.
const script = `await() { while read -r word; do [ "$word" ] && exit 0; done; DIED; exit 0; }; ` +
	`trap 'asked=` + askedValue + `; echo; await "$1"' TERM; echo >&READY; exec READY>/dev/null; await "$1"`

// resumeScript is DIED in a job's first placeholder. That one stays, so the job's files stay open even if the resumption
// is killed. Only a shell that can't fork gives up. The child becomes a second placeholder. It exits with 0 at the job's
// end, with 1 if the job can't start any more, and with 75 if its keeper dies too. A signal cuts `wait` short.
const resumeScript = `{ trap 'asked=` + askedValue + `; cut=1; kill $child' TERM; while :; do ` +
	resumedEnv + `=${asked:-1} /proc/self/fd/2 "$0" "$1" & child=$!; ` +
	`while cut=; wait $child; code=$?; [ $code -gt 128 ] && [ "$cut" ]; do :; done; child=; ` +
	`case $code in 0|1) break;; 75) ;; *) sleep 1;; esac; done; }`

// againScript is DIED in a second placeholder.
const againScript = `exit 75`

// ended has two lines, because SIGTERM may make the placeholder read again after it has read one.
const ended = "end\nend\n"

// reminder makes the placeholder's `read` return once. A shell that gets SIGTERM just before it blocks there runs its trap
// only after that. This is likely only right after the job has started, so one reminder is enough, after remindAfter.
const (
	reminder    = "\n"
	remindAfter = time.Second
)

func canHoldPlace() bool { return unix.Access(shell, unix.X_OK) == nil }

// holdPlace replaces the process with the placeholder of a job that the keeper has started.
func holdPlace(cfg Config, arg string, keeper *net.UnixConn) error {
	failed := execPlaceholder(cfg, arg, keeper)

	// The job runs nevertheless, so wait for it here.
	if err := reportReady(cfg.Ready); err != nil {
		return errors.Join(failed, err)
	}
	_, err := io.Copy(io.Discard, keeper)
	return err
}

// execPlaceholder returns only if it fails.
func execPlaceholder(cfg Config, arg string, keeper *net.UnixConn) error {
	conn, err := keeper.File()
	if err != nil {
		return err
	}
	defer conn.Close()
	self, err := os.Open(program)
	if err != nil {
		return err
	}
	defer self.Close()

	// The Go runtime may use any other low descriptor until the exec.
	for fd, file := range []*os.File{conn, conn, self} {
		if err := unix.Dup3(int(file.Fd()), fd, 0); err != nil {
			return err
		}
	}
	if err := unix.SetNonblock(0, false); err != nil {
		return err
	}
	for _, fd := range slices.Concat(cfg.Files, []int{cfg.Ready}) {
		if err := inherit(fd, true); err != nil {
			return err
		}
	}

	died := againScript
	if Begins(arg) {
		died = resumeScript
	}
	return unix.Exec(shell, []string{"sh", "-c", scriptFor(cfg, died), cfg.Command, arg}, os.Environ())
}

func scriptFor(cfg Config, died string) string {
	return strings.NewReplacer("READY", fmt.Sprint(cfg.Ready), "DIED", died).Replace(script)
}

// inherit sets whether a descriptor stays open in a program that this process executes.
func inherit(fd int, stays bool) error {
	flags := unix.FD_CLOEXEC
	if stays {
		flags = 0
	}
	_, err := unix.FcntlInt(uintptr(fd), unix.F_SETFD, flags)
	return err
}
