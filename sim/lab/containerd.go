package lab

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
)

// containerd is the one that all machines of a lab share: the system's, or one that the lab starts and stops. Each machine has
// its own namespace in it.
type containerd struct{}

func (containerd) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
}

func (r containerd) supervisor(dir string) (*oci.Supervisor, error) {
	return oci.NewSupervisor(oci.SupervisorConfig{Logger: r.logger(), Dir: dir})
}

// ensure returns the socket of a running containerd, which outlives this command. It starts one if necessary.
func (r containerd) ensure(ctx context.Context, dir string) (string, error) {
	s, err := r.supervisor(dir)
	if err != nil {
		return "", err
	}
	if !s.HasRun() && oci.Answers(ctx, oci.SystemSocket) {
		return oci.SystemSocket, nil
	}
	if _, err := exec.LookPath("containerd"); err != nil {
		return "", api.Errorf(api.RuntimeUnavailable, "there is no containerd on this computer; install it with `apt-get install containerd`")
	}
	return s.Socket(), s.Start(ctx)
}

func (r containerd) within(socket, namespace string, do func(*oci.Runtime) error) error {
	rt, err := oci.New(oci.Config{Logger: r.logger(), Socket: socket, Namespace: namespace, StateDir: "/run/starling/lab", LoggerPath: "/nonexistent"})
	if err != nil {
		return err
	}
	defer rt.Close()
	return do(rt)
}

// kill stops all containers of a namespace at once.
func (r containerd) kill(ctx context.Context, socket, namespace string) error {
	return r.within(socket, namespace, func(rt *oci.Runtime) error { return rt.StopAll(ctx) })
}

// purge removes everything in a namespace. Containers outlive their containerd, so purge starts the lab's own
// containerd again if it isn't running.
func (r containerd) purge(ctx context.Context, socket, namespace string) error {
	if !oci.Answers(ctx, socket) {
		if socket == oci.SystemSocket {
			return api.Errorf(api.RuntimeUnavailable, "the lab's containerd does not answer at %s; start it and run the same command again", socket)
		}
		s, err := r.supervisor(filepath.Dir(socket))
		if err != nil {
			return err
		}
		if err := s.Start(ctx); err != nil {
			return err
		}
	}
	return r.within(socket, namespace, func(rt *oci.Runtime) error { return purgeAtOnce(ctx, rt) })
}

// purger has the methods of [oci.Runtime] that empty a namespace.
type purger interface {
	StopAll(context.Context) error
	Purge(context.Context) error
}

// purgeAtOnce kills the containers first, since Purge would wait for the grace period of each pod.
func purgeAtOnce(ctx context.Context, rt purger) error {
	notKilled := rt.StopAll(ctx)
	if err := rt.Purge(ctx); err != nil {
		return errors.Join(notKilled, err)
	}
	return nil // Purge has also removed the containers that StopAll missed
}

// stop stops the containerd that ensure started.
func (r containerd) stop(ctx context.Context, dir string) error {
	if _, err := os.Stat(dir); err != nil {
		return nil
	}
	s, err := r.supervisor(dir)
	if err != nil {
		return err
	}
	return s.Stop(ctx)
}
