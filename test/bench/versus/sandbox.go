package versus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"starling.dev/starling/netstack/linux"
)

// namespace is the path of a network namespace.
type namespace string

const (
	machineNamespace namespace = "/run/netns/starling-lab." + labName + ".1" // of the lab's first machine
	sandboxNamespace namespace = "/run/netns/" + labName
)

// These commands run a program in a namespace.
var (
	onMachine = command{"nsenter", "--net=" + string(machineNamespace)}
	inSandbox = command{"nsenter", "--net=" + string(sandboxNamespace)}
)

// within runs f in the namespace.
func (n namespace) within(f func() error) error {
	fd, err := linux.OpenNamespace(string(n))
	if err != nil {
		return err
	}
	return errors.Join(linux.Within(fd, f), syscall.Close(fd))
}

func (n namespace) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = n.within(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// sandbox holds the daemons of another system: a directory, and a network namespace that has no way out.
type sandbox struct {
	dir     string
	daemons []*exec.Cmd // in the order of their start
}

// address is the sandbox's own. It is reserved for documentation.
const address = "192.0.2.1"

func (s *sandbox) create(ctx context.Context) error {
	if err := errors.Join(os.MkdirAll(s.dir, 0o700), command{"ip"}.run(ctx, "netns", "add", labName)); err != nil {
		return err
	}

	links := "link set lo up\nlink add eth0 type veth peer name eth1\naddr add " + address + "/24 dev eth0\n" +
		"link set eth0 up\nlink set eth1 up\n"
	_, err := run(ctx, links, "ip", "-n", labName, "-batch", "-")
	return err
}

// spawn starts a daemon. Its output goes to a file NAME.log in the directory.
func (s *sandbox) spawn(words ...string) error {
	log, err := os.Create(filepath.Join(s.dir, words[0]+".log"))
	if err != nil {
		return err
	}
	defer log.Close()

	line := inSandbox.with(words...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", words[0], err)
	}
	s.daemons = append(s.daemons, cmd)
	return nil
}

func (s *sandbox) remove(ctx context.Context) error {
	for _, daemon := range slices.Backward(s.daemons) {
		_ = daemon.Process.Signal(syscall.SIGTERM) // it may have ended
		_ = daemon.Wait()                          // its exit code says nothing
	}
	s.daemons = nil // the next round starts its own

	for line := range strings.Lines(read("/proc/mounts")) {
		if at := strings.Fields(line)[1]; strings.HasPrefix(at, s.dir+"/") {
			_ = syscall.Unmount(at, syscall.MNT_DETACH) // it may have gone with its parent
		}
	}
	return errors.Join(command{"ip"}.run(ctx, "netns", "del", labName), os.RemoveAll(s.dir))
}
