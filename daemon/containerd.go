package daemon

import (
	"cmp"
	"context"
	"net"
	"os/exec"
	"path/filepath"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/containers/oci"
)

// keyContainerd is the store's key for the socket of the system's containerd. It is set if the peer uses that one.
const keyContainerd = "daemon/containerd"

// chooseContainerd returns the socket of the containerd to use. The choice is made once, because the machine's
// containers and images are there. It holds even if that containerd answers slowly after a boot.
func (d *Daemon) chooseContainerd(ctx context.Context) (socket string, err error) {
	s, err := oci.NewSupervisor(oci.SupervisorConfig{Logger: d.cfg.Logger.With("part", "containerd"), Dir: filepath.Join(d.cfg.Data, "containerd")})
	if err != nil {
		return "", err
	}
	chosen, err := d.home.Store.Get(keyContainerd)
	if err != nil {
		return "", err
	}
	system := cmp.Or(d.cfg.ContainerdSocket, oci.SystemSocket)
	switch {
	case s.HasRun():
	case string(chosen) == system:
		return system, nil
	case listens(ctx, system):
		return system, d.home.Store.Commit(crdt.Commit{Local: []crdt.LocalWrite{{Key: keyContainerd, Value: []byte(system)}}})
	}
	if d.cfg.ContainerdSocket != "" {
		return "", api.Errorf(api.RuntimeUnavailable, "containerd does not answer at %s; start it, or omit the option so that the peer starts its own", system)
	}
	if _, err := exec.LookPath("containerd"); err != nil {
		return "", api.Errorf(api.RuntimeUnavailable, "there is no containerd on this machine; install it with `apt-get install containerd`")
	}
	d.containerd = s
	return s.Socket(), nil
}

// listens reports whether a program accepts connections at a socket, even if it answers slowly.
func listens(ctx context.Context, socket string) bool {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// startContainerd starts the peer's own containerd, if it has one. It is for callers that don't run the peer.
func (d *Daemon) startContainerd(ctx context.Context) error {
	if d.containerd == nil {
		return nil
	}
	return d.containerd.Start(ctx)
}
