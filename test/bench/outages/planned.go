package outages

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"starling.dev/starling/sim/lab"
)

func quiet() script { return script{visitThere, begin, pause(calmFor)} }

func update(deployment string) script {
	return script{visitThere, begin, func(ctx context.Context, t *experiment) error {
		t.shop.spec.Versions[deployment]++
		return t.shop.apply(ctx)
	}}
}

func rotateSecret() script {
	rotate := func(ctx context.Context, t *experiment) error {
		return t.shop.peer(ctx, "secret", "rotate", "session", "key")
	}
	return script{visitThere, begin, rotate, pause(2 * time.Second)} // until the rollouts have begun
}

func drain() script {
	machine := func(verb string) step {
		return func(ctx context.Context, t *experiment) error {
			return t.shop.peer(ctx, "machine", verb, lab.Name(t.machine))
		}
	}
	drained := func(ctx context.Context, t *experiment) error {
		return t.shop.wait(ctx, "drained", "machine/"+lab.Name(t.machine))
	}
	return script{visitThere, begin, machine("drain"), drained, converge, machine("resume")}
}

func drainAll(startTime time.Duration) script {
	gather := func(ctx context.Context, t *experiment) error {
		t.shop.spec.Apps["app"].Start = startTime
		return t.shop.gather(ctx, "app", t.machine)
	}
	return append(script{gather}, drain()...)
}

// withVolume gives solo a volume before an event, so that it has no additional pod. Each event needs its own name for the volume,
// since an earlier one may be on another machine.
func withVolume(name string, event script) script {
	mount := func(ctx context.Context, t *experiment) error {
		t.shop.spec.Apps["solo"].Volume = name
		return t.shop.gather(ctx, "solo", t.machine)
	}
	return append(script{mount}, event...)
}

// endPeer ends a peer for some time. Its containers keep running.
func endPeer(how func(*lab.Lab, int) error, away time.Duration) script {
	end := func(_ context.Context, t *experiment) error { return how(t.shop.lab, t.machine) }
	return script{visitThere, begin, end, pause(away), start}
}

// reboot shuts a machine down in order. The peer's restart renews the copy, so the rows after it are the ones at risk.
func reboot(away time.Duration) script {
	stop := func(_ context.Context, t *experiment) error { return t.shop.lab.Stop(t.machine) }
	return script{stop, startAsService, begin, pause(calmFor), stop, powerOff, pause(away), start}
}

// startAsService starts a peer that takes its next SIGTERM for a shutdown of its machine. A lab has no systemd, so it gets a socket
// for its notices, and a systemctl that says so.
func startAsService(ctx context.Context, t *experiment) error {
	dir, err := os.MkdirTemp(t.shop.dir, "")
	if err != nil {
		return err
	}
	const systemctl = "#!/bin/sh\n[ \"$1\" = is-system-running ] && echo stopping\n"
	if err := os.WriteFile(filepath.Join(dir, "systemctl"), []byte(systemctl), 0o755); err != nil {
		return err
	}

	socket := filepath.Join(dir, "notify")
	notices, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket})
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { notices.Close() })
	go func() { _, _ = io.Copy(io.Discard, notices) }() // until it is closed

	cmd := exec.CommandContext(ctx, t.shop.cfg.Program, "lab", "start", "--name", t.shop.cfg.Lab, strconv.Itoa(t.machine))
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+socket, "PATH="+dir+":"+os.Getenv("PATH"))
	return run(cmd)
}
