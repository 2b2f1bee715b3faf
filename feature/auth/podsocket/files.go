package podsocket

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
)

// socketName is the name of the socket in its directory. Clients look for it by default.
const socketName = "peer.sock"

// socketID identifies a socket. Its directory is POD/ROLE below [Config.Dir].
type socketID struct{ pod, role string }

// isFileName reports whether a text names one entry of a directory.
func isFileName(name string) bool {
	return filepath.IsLocal(name) && name != "." && filepath.Base(name) == name
}

// listen creates a socket in dir, a directory below root, and replaces one that an earlier peer has left. Only the peer's user
// can pass root, and everybody who has dir mounted can connect.
func listen(root, dir string) (net.Listener, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.Chmod(root, 0o700); err != nil {
		return nil, err
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return nil, err
	}

	file := filepath.Join(dir, socketName)
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	// The address of a socket has at most 107 bytes, which the path can exceed.
	opened, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer opened.Close()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: fmt.Sprintf("/proc/self/fd/%d/%s", opened.Fd(), socketName)})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false) // the descriptor will mean another file by then

	if err := os.Chmod(file, 0o666); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// stored lists the sockets that have a directory below root. After an error, it returns those that it has found.
func stored(root string) (list []socketID, err error) {
	pods, err := os.ReadDir(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, pod := range pods {
		roles, failed := os.ReadDir(filepath.Join(root, pod.Name()))
		err = errors.Join(err, failed)
		for _, role := range roles {
			list = append(list, socketID{pod.Name(), role.Name()})
		}
	}
	return list, err
}
