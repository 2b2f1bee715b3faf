package volumes

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
)

// Pods outlive their peer. They must not stay paused if it ends during a snapshot, and the rules for the pool's space must still hold.
// So a peer with volumes leaves a deputy. While the peer runs, it has a shared lock on the store's directory.

// keepDeputy appoints a deputy once the store has a volume. That takes over when the context or this process ends.
func (s *Store) keepDeputy(ctx context.Context) {
	warn := s.warnOnce("can't start the process that looks after the volumes while no peer runs")
	for goOn := s.Deputy != nil; goOn; goOn = syncs.Tick(ctx, time.Second) {
		if len(s.keys()) == 0 {
			continue
		}
		delegate, err := appoint(s.Dir, s.Deputy)
		warn(err)
		if err == nil {
			<-ctx.Done()
			_ = s.pausing.take(context.WithoutCancel(ctx)) // permanently, since the deputy would end a pause
			delegate()
			return
		}
	}
}

// appoint ends the deputy of an earlier peer, and arranges for a command to run after delegate, or when this process ends.
// Until then, a shell waits in its place, since that takes less memory.
func appoint(dir string, command []string) (delegate func(), err error) {
	lock, err := lockDir(dir, unix.LOCK_SH)
	if err != nil {
		return nil, err
	}
	shell := exec.Command("/bin/sh", append([]string{"-c", `read -r _; exec "$@"`, "starling-deputy"}, command...)...)
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	alive, err := shell.StdinPipe()
	if err == nil {
		err = shell.Start()
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	go shell.Wait()

	return func() {
		lock.Close()
		alive.Close()
	}, nil
}

// lockDir locks a directory until the result is closed.
func lockDir(dir string, how int) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), how); err != nil {
		return nil, errors.Join(&os.PathError{Op: "lock", Path: dir, Err: err}, f.Close())
	}
	return f, nil
}

// Deputize is the work of [Store.Deputy] for the store in a directory. It calls resume, which ends the pauses of all pods.
// It returns when a peer has taken over, or no pool is mounted.
func Deputize(ctx context.Context, dir string, resume func()) {
	if !withoutPeer(dir, resume) {
		return
	}
	keeper := poolKeeper{pool: poolIn(dir)}
	for keeper.device() != "" && withoutPeer(dir, func() {}) {
		_ = keeper.balance() // the next peer reports a failure that lasts
		if !keeper.awaitLook(ctx) {
			return
		}
	}
}

// withoutPeer calls do and returns true, unless a peer has the store in a directory.
func withoutPeer(dir string, do func()) bool {
	lock, err := lockDir(dir, unix.LOCK_EX|unix.LOCK_NB)
	if err != nil {
		return false
	}
	defer lock.Close()
	do()
	return true
}
