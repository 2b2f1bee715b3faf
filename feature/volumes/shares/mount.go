package shares

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack/linux"
)

// dialTime limits the lookup of a server and a connection to it.
const dialTime = 10 * time.Second

// reach returns an address at which the server accepts connections. The kernel resolves no names, and would try for minutes.
func reach(ctx context.Context, s host.Share) (netip.Addr, error) {
	port := cmp.Or(s.Port, option(s, "port"), map[string]string{host.NFS: "2049", host.SMB: "445"}[s.Protocol])
	server := net.JoinHostPort(strings.Trim(cmp.Or(option(s, "addr", "ip"), s.Server), "[]"), port)
	network := cmp.Or(map[string]string{"tcp": "tcp4", "tcp6": "tcp6"}[option(s, "proto")], "tcp") // the kernel insists on the family
	conn, err := (&net.Dialer{Timeout: dialTime}).DialContext(ctx, network, server)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("this machine can't reach the server: %w", err)
	}
	defer conn.Close()
	return conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap(), nil
}

// option returns the value of the last option with one of the names, or "".
func option(s host.Share, names ...string) string {
	for _, o := range slices.Backward(s.Options) {
		if name, value, _ := strings.Cut(o, "="); slices.Contains(names, name) {
			return value
		}
	}
	return ""
}

// request is a mount in the kernel's terms.
type request struct {
	fsType string
	// parameters are those of the file system, as NAME or NAME=VALUE.
	parameters []string
	attributes int
}

// attributes holds the options that belong to the mount, and not to the file system.
var attributes = map[string]int{
	"ro": unix.MOUNT_ATTR_RDONLY, "noexec": unix.MOUNT_ATTR_NOEXEC,
	"noatime": unix.MOUNT_ATTR_NOATIME, "nodiratime": unix.MOUNT_ATTR_NODIRATIME,
}

// ignored holds the options that only mount(8) and fstab have, and those that reach has used or that always apply.
var ignored = []string{
	"rw", "defaults", "auto", "noauto", "nofail", "_netdev", "bg", "fg", "retry", "exec", "atime", "relatime", "nosuid", "nodev",
	"addr", "ip",
}

// versionOption matches the options that choose a version of NFS.
var versionOption = regexp.MustCompile(`^((nfs)?vers=|minorversion=|v[2-4](\.\d)?$)`)

// requests returns the ways to mount a share, in the order in which to try them.
func requests(s host.Share, address netip.Addr) []request {
	r := request{attributes: unix.MOUNT_ATTR_NOSUID | unix.MOUNT_ATTR_NODEV}
	if s.Protocol == host.SMB {
		r.fsType, r.parameters = "cifs", []string{"source=//" + s.Server + s.Path, "ip=" + address.String(), "nosharesock"}
		if s.User == "" {
			r.parameters = append(r.parameters, "username=guest", "password=")
		} else {
			r.parameters = append(r.parameters, "username="+s.User, "password="+s.Password)
		}
	} else {
		server := strings.TrimSuffix(net.JoinHostPort(s.Server, ""), ":")
		r.fsType, r.parameters = "nfs", []string{"source=" + server + ":" + s.Path, "addr=" + address.String(), "nosharecache"}
		if address.Is6() && option(s, "proto") == "" {
			r.parameters = append(r.parameters, "proto=tcp6")
		}
	}
	if s.Port != "" {
		r.parameters = append(r.parameters, "port="+s.Port)
	}

	for _, o := range s.Options {
		name, _, _ := strings.Cut(o, "=")
		if r.attributes |= attributes[o]; attributes[o] == 0 && !slices.Contains(ignored, name) && !strings.HasPrefix(name, "x-") {
			r.parameters = append(r.parameters, o)
		}
	}
	if s.Protocol == host.SMB || slices.ContainsFunc(s.Options, versionOption.MatchString) {
		return []request{r}
	}

	versions := []string{"4.2", "4.1", "4.0"}
	if slices.Contains(s.Options, "nolock") { // the locks of version 3 need a daemon on the machine
		versions = append(versions, "3")
	}
	var list []request
	for _, version := range versions {
		list = append(list, request{r.fsType, append(slices.Clone(r.parameters), "vers="+version), r.attributes})
	}
	return list
}

// mount mounts a share at an empty directory. It may block for minutes.
func mount(s host.Share, address netip.Addr, dir string) (err error) {
	for _, r := range requests(s, address) {
		failed := r.mount(dir)
		if failed == nil {
			return nil
		}
		if err == nil || errors.Is(err, unix.EPROTONOSUPPORT) { // a version that the server has says more
			err = failed
		}
		if !errors.Is(failed, unix.EPROTONOSUPPORT) && !errors.Is(failed, unix.ENOENT) { // version 4 may have other paths
			break
		}
	}
	return describe(err)
}

func (r request) mount(dir string) error {
	fs, err := unix.Fsopen(r.fsType, unix.FSOPEN_CLOEXEC)
	if errors.Is(err, unix.ENODEV) {
		return fmt.Errorf("the kernel of this machine has no file system %s; install its modules", r.fsType)
	}
	if err != nil {
		return fmt.Errorf("open the file system %s: %w", r.fsType, err)
	}
	defer unix.Close(fs)

	for _, p := range r.parameters {
		name, value, hasValue := strings.Cut(p, "=")
		if hasValue {
			err = unix.FsconfigSetString(fs, name, value)
		} else {
			err = unix.FsconfigSetFlag(fs, name)
		}
		if err != nil {
			return fmt.Errorf("the kernel refuses the option %s: %v%s", name, err, messages(fs))
		}
	}
	if err := unix.FsconfigCreate(fs); err != nil {
		return fmt.Errorf("%w%s", err, messages(fs))
	}

	mounted, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, r.attributes)
	if err != nil {
		return fmt.Errorf("create the mount: %w", err)
	}
	defer unix.Close(mounted)
	return linux.InMachineMounts(func() error {
		if err := unix.MoveMount(mounted, "", unix.AT_FDCWD, dir, unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
			return fmt.Errorf("attach the mount at %s: %v", dir, err)
		}
		return nil
	})
}

// messages returns the kernel's remarks about a mount, each in brackets.
func messages(fs int) (text string) {
	buf := make([]byte, 1024)
	for {
		n, err := unix.Read(fs, buf)
		if err != nil || n < 2 {
			return text
		}
		text += " (" + strings.TrimSpace(string(buf[2:n])) + ")" // after the letter of its severity
	}
}

// describe adds the usual cause to an error of the kernel's client.
func describe(err error) error {
	var cause string
	switch {
	case errors.Is(err, unix.EACCES), errors.Is(err, unix.EPERM):
		cause = "the server refuses this machine, or its credentials"
	case errors.Is(err, unix.ENOENT):
		cause = "the server does not export this directory to this machine; if it does for NFS 3, add the option nolock"
	case errors.Is(err, unix.EPROTONOSUPPORT):
		cause = "the server lacks this version of the protocol; for NFS 3, add the option nolock"
	case errors.Is(err, unix.ESTALE):
		cause = "the server no longer has the mounted directory"
	case errors.Is(err, unix.EHOSTDOWN), errors.Is(err, unix.ETIMEDOUT), errors.Is(err, unix.EAGAIN):
		return fmt.Errorf("%w: %w", errNoAnswer, err)
	default:
		return err
	}
	return fmt.Errorf("%s: %w", cause, err)
}
