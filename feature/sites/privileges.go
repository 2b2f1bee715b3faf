package sites

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// userID is the user and the group of the process that serves sites. It needs no account: Debian reserves the number, and
// systemd's dynamic users end below it.
const userID = 65521

// confine permanently takes the files, the user and the capabilities of root from this process. Open sockets keep working.
// It briefly needs a directory of its own in dir.
//
// A step that fails does not stop the others, and the error names each. In particular, the systemd unit of an earlier
// release does not permit a change of user. The process then stays root, but has neither files nor capabilities.
func confine(dir string) error {
	_ = time.Local.String() // loads the log's time zone while its file is reachable

	var failures []string
	note := func(step string, err error) {
		if err != nil {
			failures = append(failures, step+": "+err.Error())
		}
	}

	// Each step needs a capability that the next one removes.
	note("enter an empty root directory", enterEmptyRoot(dir))
	note(fmt.Sprint("become user ", userID), becomeUser(userID))
	note("drop capabilities", dropCapabilities())

	// A change of user resets this flag, so it comes last.
	note("forbid tracing", forbidTracing())

	if len(failures) > 0 {
		return fmt.Errorf("it could not %s", strings.Join(failures, ", nor "))
	}
	return nil
}

// enterEmptyRoot makes a removed directory the root and the working directory. No file can be created in such a directory,
// and nothing is left to clean up.
func enterEmptyRoot(parent string) error {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return err
	}
	empty, err := os.MkdirTemp(parent, "empty")
	if err != nil {
		return err
	}

	entered := os.Chdir(empty)
	removed := os.Remove(empty)
	if err := cmp.Or(entered, removed); err != nil {
		return err
	}
	return syscall.Chroot(".")
}

// becomeUser sets all user and group IDs of all threads, and clears the supplementary groups.
func becomeUser(id int) error {
	if err := syscall.Setgroups(nil); err != nil {
		return err
	}
	if err := syscall.Setresgid(id, id, id); err != nil {
		return err
	}
	return syscall.Setresuid(id, id, id)
}

// dropCapabilities gives up all capabilities, and the right to gain any by running a program. It fails in a program with cgo.
func dropCapabilities() error {
	const version3, noNewPrivs = 0x20080522, 38 // see capset(2) and prctl(2)
	if _, _, err := syscall.AllThreadsSyscall(syscall.SYS_PRCTL, noNewPrivs, 1, 0); err != 0 {
		return err
	}

	header := [2]uint32{version3}
	var none [2]struct{ effective, permitted, inheritable uint32 }
	_, _, err := syscall.AllThreadsSyscall(syscall.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&none)), 0)
	if err != 0 {
		return err
	}
	return nil
}

// forbidTracing keeps other processes of the same user out of this one's memory, which holds the keys of certificates.
func forbidTracing() error {
	if _, _, err := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 0, 0); err != 0 {
		return err
	}
	return nil
}
