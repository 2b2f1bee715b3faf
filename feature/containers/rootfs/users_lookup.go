package rootfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	specs "github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/feature/containers/tree"
	"starling.dev/starling/kinds/host"
)

// maxList is the number of bytes that are read of a list of users or groups.
const maxList = 16 << 20

// LookupUser resolves USER or USER:GROUP, by name or number, in the files of a running container with the first process pid. As in
// Docker, the user also gets the container's further groups.
func LookupUser(pid uint32, name string, further []string) (specs.User, error) {
	u, err := identityIn(fmt.Sprintf("/proc/%d/root", pid), name, host.Isolation{Groups: further, DockerDefaults: true})
	if errors.Is(err, errUnlisted) {
		return u, fmt.Errorf("the container does not list the user or group (%w); write numbers, such as 1000:1000", err)
	}
	return u, err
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
