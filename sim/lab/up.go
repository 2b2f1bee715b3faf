package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/feature/volumes/shares"
	"starling.dev/starling/peer/identity"
)

// startTimeout bounds how long a machine may take to become ready.
const startTimeout = 60 * time.Second

// formingTimeout bounds how long a new lab waits for its machines to learn of each other, and for its voters.
const formingTimeout = 30 * time.Second

// Up creates the lab: the LAN, the first machine, and then the others, which join one by one. If the lab
// exists, Up starts it with its old configuration.
func (l *Lab) Up(ctx context.Context) error {
	if l.state.Nodes < 1 {
		return errors.New("a lab needs at least one machine; set --nodes")
	}
	if l.state.Members < 0 || l.state.Members >= l.state.Nodes {
		return fmt.Errorf("a lab needs a manager; set --members to between 0 and %d", l.state.Nodes-1)
	}
	if l.state.Disk != 0 && l.state.Disk < MinDisk {
		return fmt.Errorf("a disk of %d bytes is too small; set --disk to %s or more", l.state.Disk, api.FormatBytes(MinDisk))
	}
	if os.Geteuid() != 0 {
		return needsRoot()
	}

	if err := l.connect(ctx); err != nil {
		return err
	}
	socket, err := containerd{}.ensure(ctx, filepath.Join(l.dir(), "containerd"))
	if err != nil {
		return err
	}
	l.state.Socket = socket
	if err := l.save(); err != nil {
		return err
	}

	isNew := !l.isMember(1)
	for n := 1; n <= l.state.Nodes; n++ {
		if err := l.Start(ctx, n); err != nil {
			return err
		}
	}
	if isNew {
		l.awaitCluster(ctx)
	}
	return ctx.Err()
}

// awaitCluster waits until every machine has heard of all others and the voters can vote, so that the next command finds none silent,
// and may take one away. It gives up after formingTimeout: the machines of some layouts can't reach each other, and the lab is there
// to show that.
func (l *Lab) awaitCluster(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, formingTimeout)
	defer cancel()

	for n := 1; n <= l.state.Nodes && ctx.Err() == nil; {
		if l.knowsAll(ctx, n) && l.canVote(ctx, n) {
			n++
		} else {
			time.Sleep(50 * time.Millisecond)
		}
	}
}

func (l *Lab) knowsAll(ctx context.Context, n int) bool {
	got, _ := l.Client(n).Machines(ctx, &apiv1.MachinesRequest{}) // after an error, the list is empty
	isUnknown := func(m *apiv1.MachineInfo) bool { return !m.GetAlive() || m.GetVersion() == "" }
	return len(got.GetMachines()) >= l.state.Nodes && !slices.ContainsFunc(got.GetMachines(), isUnknown)
}

// canVote reports whether machine n knows that the lab's managers fill the seats of the voters, and that all of them can vote. A new
// voter first copies the registers of the earlier ones. It is true for a member, which takes no part in that.
func (l *Lab) canVote(ctx context.Context, n int) bool {
	managers := l.state.Nodes - l.state.Members
	if n > managers {
		return true
	}

	seats := min(managers, identity.MaxVoters)
	got, err := l.Client(n).Debug(ctx, &apiv1.DebugRequest{})
	return err == nil && got.GetFigures()["voters"] == int64(seats) && int(got.GetView().GetVoters()) == seats
}

// bring starts machine n. A new machine joins through the first one.
func (l *Lab) bring(ctx context.Context, n int) error {
	if _, running := l.peer(n).running(); running {
		return l.Await(ctx, n)
	}
	if err := l.mountDisk(ctx, n); err != nil {
		return fmt.Errorf("mount the disk of %s: %w", Name(n), err)
	}
	args := []string{"up"}
	if n == 1 {
		args = append(args, "--cluster="+l.cfg.Name)
		if l.state.Network != "" {
			args = append(args, "--network="+l.state.Network)
		}
	} else if !l.isMember(n) {
		req := &apiv1.InviteRequest{Note: "lab machine " + Name(n), Member: l.state.Members > 0 && n > l.state.Nodes-l.state.Members}
		invite, err := client.InviteMachine(ctx, l.Client(1), req)
		if err != nil {
			return fmt.Errorf("invite %s: %w", Name(n), err)
		}
		args = []string{"join", "--token=" + invite.GetToken()}
	}
	if n == 1 {
		// Behind a cloud's NAT, no other machine can tell the first one its address before it invites them.
		public, err := l.Public(1)
		if err != nil {
			return err
		}
		if public != l.Address(1) {
			args = append(args, "--advertise="+public.String())
		}
	}
	l.cfg.Progress("%s: peer %s", Name(n), args[0])
	if err := l.spawn(n, args); err != nil {
		return err
	}
	return l.Await(ctx, n)
}

// isMember reports whether machine n has been ready before.
func (l *Lab) isMember(n int) bool {
	_, err := os.Stat(filepath.Join(l.nodeDir(n), "member"))
	return err == nil
}

// Await waits until machine n works as it should: it takes pods, or a person has drained it.
func (l *Lab) Await(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		phase, err := l.phase(ctx, n)
		if works(phase) {
			return os.WriteFile(filepath.Join(l.nodeDir(n), "member"), nil, 0o600)
		}
		if _, running := l.peer(n).running(); !running {
			return fmt.Errorf("%s ended:\n%s", Name(n), l.lastLines(n))
		}
		select {
		case <-ctx.Done():
			if err == nil {
				err = fmt.Errorf("its phase is %q", phase)
			}
			return fmt.Errorf("%s is not ready after %s: %w; its log ends:\n%s", Name(n), startTimeout, err, l.lastLines(n))
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// works reports whether a machine in this phase has started. A drained machine may stay in the phase "draining",
// if its pods fit nowhere else.
func works(phase string) bool {
	return phase == "ready" || phase == "draining" || phase == "drained"
}

func (l *Lab) phase(ctx context.Context, n int) (string, error) {
	got, err := l.Client(n).Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil {
		return "", err
	}
	if got.Self() == nil {
		return "", errors.New("it does not know itself yet")
	}
	return got.Self().GetPhase(), nil
}

// Down removes the lab's processes, containers, networks and files. It also works on what a crash left behind.
func (l *Lab) Down(ctx context.Context) error {
	var errs []error
	for n := 1; n <= max(l.state.Nodes, l.highest()); n++ {
		errs = append(errs, l.stop(n), oci.ResumeAll(l.Namespace(n)), datadir.Of(l.Namespace(n)).Remove(), shares.Of(l.Namespace(n)).Purge())
		sites.Stop(sites.Socket(l.Socket(n)))
		if l.state.Socket != "" {
			errs = append(errs, containerd{}.purge(ctx, l.state.Socket, l.Namespace(n)))
		}
		errs = append(errs, l.powerOffDisk(n))
	}
	errs = append(errs, l.delayer().signal(unix.SIGKILL, 10*time.Second))
	errs = append(errs, containerd{}.stop(ctx, filepath.Join(l.dir(), "containerd")), l.removePodNamespaces(), l.lan.Remove())
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("remove lab %s: %w", l.cfg.Name, err)
	}
	return errors.Join(os.RemoveAll(l.dir()), os.RemoveAll(filepath.Dir(filepath.Dir(l.Socket(1)))))
}

func needsRoot() error {
	return api.Errorf(api.NoRoot, "a lab has network namespaces and containers, which needs root; run the command with sudo")
}
