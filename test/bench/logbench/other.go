package logbench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"starling.dev/starling/client"
	"starling.dev/starling/internal/gcpace"
	"starling.dev/starling/test/bench/durable"
	"starling.dev/starling/test/rig"
)

// A peer that is compared with another program runs in its own process, as that program does. The clients,
// which run in this process, then don't share its heap or scheduler.

// roleServe is the role of a process that serves the API of a new cluster.
const roleServe = "serve"

// served configures that process.
type served struct {
	Dir, Socket string
	Objects     int
}

// otherPeer is that process, with a connection for each client.
type otherPeer struct {
	cmd   *exec.Cmd
	stop  io.Closer // its standard input; the process ends when it is closed
	conns []*client.Client
}

// startPeer starts a process that writes a number of objects and serves them.
func (b *bench) startPeer(name string, objects int) (*otherPeer, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	what := served{Dir: filepath.Join(b.dir, name), Socket: filepath.Join(b.dir, name+".sock"), Objects: objects}
	terms, err := json.Marshal(what)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), RoleEnv+"="+roleServe, "STARLING_BENCH_SERVE="+string(terms))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start a peer's process: %w", err)
	}
	p := &otherPeer{cmd: cmd, stop: in}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		return nil, errors.Join(fmt.Errorf("wait for the peer's process: %w", err), p.Close())
	}
	for range clients {
		p.conns = append(p.conns, client.New(what.Socket))
	}
	return p, nil
}

// CPU returns the CPU time that the process and this one have used.
func (p *otherPeer) CPU() (time.Duration, error) { return durable.WithCPUOf(p.cmd.Process.Pid) }

// Close stops the process.
func (p *otherPeer) Close() error {
	for _, c := range p.conns {
		c.Close()
	}
	return errors.Join(p.stop.Close(), p.cmd.Wait())
}

// serve runs in that process. It prints a line when it is ready, and ends with its standard input.
func serve() (err error) {
	var what served
	if err := json.Unmarshal([]byte(os.Getenv("STARLING_BENCH_SERVE")), &what); err != nil {
		return fmt.Errorf("read what to serve: %w", err)
	}
	gcpace.Pace() // as the daemon does
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	r, err := rig.Open(rig.Config{Dir: what.Dir, Machine: 1, Machines: 1, Logger: logger})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	r.Start()
	if what.Objects > 0 {
		if err := r.Fill(context.Background(), what.Objects); err != nil {
			return err
		}
	}
	if err := r.Serve(what.Socket); err != nil {
		return err
	}
	fmt.Println("ready")
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
