package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/compose"
	"starling.dev/starling/deploy"
	"starling.dev/starling/kinds/config"
)

// Config configures a takeover. Only the session is required.
type Config struct {
	deploy.Session
	// Remote means that the peer is not reached by its local socket.
	Remote bool
	// Files lists the files that the person has given.
	Files []string
	// Without names the services that stop, and get no successor.
	Without []string
	// NoFallback skips the shakedown.
	NoFallback bool
	// AllowUnreachable accepts that services lose routes or ports.
	AllowUnreachable bool
	// Note is for the history.
	Note string
}

// Takeover is one run of the command. It calls [Takeover.Inspect], [Takeover.Plan] and [Takeover.Run], in this order.
type Takeover struct {
	Config
	machine string
	project string // its name in Docker
	journal *journal
	// own lists the project's containers, and others the rest of Docker's.
	own, others []docker.Container
	// inspecting is held during Inspect.
	inspecting sync.Mutex
}

// New checks that the caller may take projects over, and that the peer runs on this machine.
func New(ctx context.Context, cfg Config) (*Takeover, error) {
	can, err := cfg.Peer.Can(ctx, &apiv1.CanRequest{Right: "manage"})
	switch {
	case err != nil:
		return nil, err
	case !can.GetAllowed():
		return nil, api.Errorf(api.Forbidden, "--from-docker needs the role admin: %s", can.GetReason())
	}

	machines, err := cfg.Peer.Machines(ctx, &apiv1.MachinesRequest{})
	for _, m := range machines.GetMachines() {
		host, _, _ := net.SplitHostPort(m.GetAddress()) // it may have no port
		if m.GetSelf() && cfg.Remote && !isLocal(cmp.Or(host, m.GetAddress())) {
			return nil, fmt.Errorf("the peer runs on %s, which is not this computer; run the command as root on Docker's machine, "+
				"without a context", m.GetName())
		}
	}
	return &Takeover{Config: cfg, machine: machines.GetView().GetMachine()}, err
}

// isLocal reports whether this computer has an IP address.
func isLocal(address string) bool {
	all, _ := net.InterfaceAddrs() // without them, none is local
	return slices.ContainsFunc(all, func(a net.Addr) bool { return strings.HasPrefix(a.String(), address+"/") })
}

// ErrDone means that the project was taken over before. The person has been told.
var ErrDone = errors.New("the project was taken over before")

// Inspect implements [compose.Options.Adoption]. It finds the project in Docker. If a shakedown was interrupted, it first falls back,
// so that Docker serves even if this run fails early.
func (t *Takeover) Inspect(ctx context.Context, name, namespace string) (_ *compose.Adoption, err error) {
	t.inspecting.Lock()
	defer t.inspecting.Unlock()

	t.project = name
	if err := t.lock(ctx); err != nil {
		return nil, err
	}
	if t.journal, err = openJournal(ctx, t.Session, namespace); err != nil {
		return nil, err
	}

	switch j := t.journal; {
	case j.id != "" && j.Adoption.Machine != t.machine:
		return nil, fmt.Errorf("%s belongs to the takeover of a project on %s; repeat the command there", j.key, j.Adoption.Machine)
	case j.served:
		return nil, t.confirmDone(ctx)
	case j.stage == config.StageShakedown:
		t.Say("an earlier takeover was interrupted")
		if err := t.fallBack(context.WithoutCancel(ctx), true); err != nil {
			return nil, err
		}
	}
	if len(t.own) == 0 {
		return nil, t.notFound()
	}

	a := &t.journal.Adoption
	*a = compose.Adoption{Machine: t.machine, Volumes: map[string][]string{}}
	for _, c := range t.own {
		for _, m := range c.Mounts {
			if m.IsAnonymous() && !slices.Contains(t.Without, c.Service()) {
				targets := append(a.Volumes[c.Service()], filepath.Clean(m.Destination))
				a.Volumes[c.Service()] = slices.Compact(slices.Sorted(slices.Values(targets)))
			}
		}
	}
	return a, nil
}

// Close waits for a call of Inspect that an interrupt has abandoned, since that may be falling back.
func (t *Takeover) Close() {
	t.inspecting.Lock() // permanently, so that no such call begins later
}

// list reads Docker's containers.
func (t *Takeover) list(ctx context.Context) error {
	all, err := docker.Containers(ctx)
	if err != nil {
		return err
	}

	t.own, t.others = nil, nil
	for _, c := range all {
		if c.Project() == t.project {
			t.own = append(t.own, c)
		} else {
			t.others = append(t.others, c)
		}
	}
	return nil
}

// lock lists the containers, and keeps other takeovers from them until this process ends. That also shows that Docker's
// files can be read.
func (t *Takeover) lock(ctx context.Context) error {
	if err := t.list(ctx); err != nil {
		return err
	}
	daemon, err := docker.Info(ctx)
	if err != nil {
		return err
	}
	if daemon.ShiftsOwners() {
		return errors.New("this Docker is rootless or uses userns-remap, so its files have other owners than its containers see; " +
			"use `peer deploy`, and copy the data with `peer cp`")
	}

	for _, c := range t.own {
		dir, err := unix.Open(filepath.Join(daemon.DockerRootDir, "containers", c.ID), unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
		if err != nil {
			return fmt.Errorf("read Docker's files in %s: %w; run the command as root on Docker's machine", daemon.DockerRootDir, err)
		}
		if unix.Flock(dir, unix.LOCK_EX|unix.LOCK_NB) != nil {
			return fmt.Errorf("another command is taking %s over; wait until it ends", t.project)
		}
	}
	return nil
}

func (t *Takeover) notFound() error {
	var projects []string
	for _, c := range t.others {
		if c.Project() != "" && !slices.Contains(projects, c.Project()) {
			projects = append(projects, c.Project())
		}
	}

	err := fmt.Errorf("the project %s has no containers in Docker; start them with `docker compose up -d`", t.project)
	if len(projects) > 0 {
		return fmt.Errorf("%w, or name the project with --project: %s", err, strings.Join(projects, ", "))
	}
	return err
}

// confirmDone ends a run for a project that has served. It returns [ErrDone] unless Docker runs the project, too.
func (t *Takeover) confirmDone(ctx context.Context) error {
	if _, err := t.journal.write(ctx, stageDone, "open the ports again"); err != nil { // a rollback may have closed them
		return err
	}

	for _, c := range t.own {
		if _, moved := t.journal.Adoption.Images[c.Service()]; moved && c.State.Running {
			return fmt.Errorf("%s was taken over before, but %s runs in Docker again, with the data from then; stop it there.\n"+
				"To take Docker's data again, delete the project, its volumes and %s", t.project, c.Name, t.journal.key)
		}
	}
	t.Say("%s was taken over before, so nothing is copied or applied; to apply its files, run `peer deploy`", t.project)
	return ErrDone
}
