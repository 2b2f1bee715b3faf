//go:build system

package linux

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestChangeOfAPodsLinkTouchesOnlyThatPod(t *testing.T) {
	const link = "slp0123456789ab"
	change := watchedNamespace(t)

	for _, tt := range []struct {
		commands string
		all, pod bool
	}{
		{"tuntap add POD mode tap; link set POD up; address add fe80::1/64 dev POD nodad", false, true},
		{"route add 10.0.0.1 dev POD proto 83; route delete 10.0.0.1", false, true},
		{"route add fd00::1 dev POD proto 83; link delete POD", false, true},
		{"tuntap add POD mode tap; link set lo mtu 1400", true, true},
		{"link set POD name other", true, false},
		{"address add 10.0.0.2/24 dev other", true, false},
	} {
		all, links := change(strings.NewReplacer("POD", link, "; ", "\n").Replace(tt.commands))
		if all != tt.all || links[link] != tt.pod {
			t.Errorf("%s: all pods: %t, links: %v", tt.commands, all, links)
		}
	}
}

// watchedNamespace makes a network namespace. The returned function runs ip commands there, and reports which pods need a repair.
func watchedNamespace(t *testing.T) func(commands string) (all bool, links map[string]bool) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	path := filepath.Join(t.TempDir(), "net")
	fd, _, err := MakeNamespace(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(unix.Close(fd), RemoveNamespace(path)); err != nil {
			t.Error(err)
		}
	})

	pods := newTouched()
	w := watch{family: unix.NETLINK_ROUTE, groups: routingGroups, matters: pods.routing}
	socket, err := (&space{fd: fd}).listen(w)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })

	return func(commands string) (bool, map[string]bool) {
		ip := exec.CommandContext(t.Context(), "nsenter", "--net="+path, "ip", "-batch", "-")
		ip.Stdin = strings.NewReader(commands + "\n")
		if out, err := ip.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", commands, err, out)
		}

		buf := make([]byte, 64<<10)
		for {
			size, _, err := unix.Recvfrom(int(socket.Fd()), buf, unix.MSG_DONTWAIT)
			if err != nil { // all were read
				return pods.take()
			}
			w.anyMatters(buf[:size])
		}
	}
}
