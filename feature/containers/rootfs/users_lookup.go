package rootfs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/moby/sys/user"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/tree"
)

// maxList is the number of bytes that are read of a list of users or groups.
const maxList = 16 << 20

// LookupUser resolves USER or USER:GROUP, by name or number, in the files of a running container with the first process pid.
func LookupUser(pid uint32, name string) (specs.User, error) {
	top, err := os.OpenFile(fmt.Sprintf("/proc/%d/root", pid), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return specs.User{}, err
	}
	defer top.Close()

	passwd, err := readList(top, "/etc/passwd")
	if err != nil {
		return specs.User{}, err
	}
	group, err := readList(top, "/etc/group")
	if err != nil {
		return specs.User{}, err
	}

	found, err := user.GetExecUser(name, nil, bytes.NewReader(passwd), bytes.NewReader(group))
	if err != nil {
		return specs.User{}, fmt.Errorf("%w; write numbers, such as 1000:1000", err)
	}

	u := specs.User{UID: uint32(found.Uid), GID: uint32(found.Gid), AdditionalGids: []uint32{uint32(found.Gid)}}
	for _, gid := range found.Sgids {
		u.AdditionalGids = append(u.AdditionalGids, uint32(gid))
	}
	return u, nil
}

// readList returns nil if the file is missing. It opens only a regular file, for the reasons that [WithUser] gives.
func readList(top *os.File, name string) ([]byte, error) {
	found, err := tree.Open(top, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer found.Close()

	if info, err := found.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file, so users can't be looked up", name)
	}
	f, err := os.Open(fmt.Sprintf("/proc/self/fd/%d", found.Fd()))
	if err != nil {
		return nil, err
	}
	defer f.Close()

	return io.ReadAll(io.LimitReader(f, maxList))
}
