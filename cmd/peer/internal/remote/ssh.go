package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/progress"
)

const scheme = "ssh://"

// Host is a destination of SSH: [USER@]HOST[:PORT]. A user other than root needs sudo without a password.
type Host string

// parseHosts parses destinations, with or without ssh:// before them.
func parseHosts(words ...string) (hosts []Host, err error) {
	for _, word := range words {
		h := strings.TrimPrefix(word, scheme)
		if u, err := url.Parse(scheme + h); err != nil || u.Hostname() == "" || u.Path != "" || u.Host[0] == '-' || h[0] == '-' {
			return nil, fmt.Errorf("%q is not a destination of SSH; write USER@HOST or USER@HOST:PORT", word)
		}
		hosts = append(hosts, Host(h))
	}
	return hosts, nil
}

// quote returns a command line for a shell.
func quote(words ...string) (line string) {
	for _, w := range words {
		line += " '" + strings.ReplaceAll(w, "'", `'\''`) + "'"
	}
	return line
}

// command returns the command that runs a shell script on the host, as root. There, peer ignores contexts.
func (h Host) command(ctx context.Context, script string) *exec.Cmd {
	const asRoot = `[ "$(id -u)" = 0 ] && exec sh -ec "$0"; exec sudo -n sh -ec "$0"`
	script = fmt.Sprintf("export %[1]s=${%[1]s:-%s}; %s", client.SocketEnv, client.DefaultSocket, script)
	args := append(sharing(ctx), "-T", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=10")
	cmd := exec.CommandContext(ctx, "ssh", append(args, "--", scheme+string(h), quote("sh", "-c", asRoot, script))...)
	cmd.WaitDelay = time.Second // a ControlMaster may keep the pipes open
	return cmd
}

// run runs a script on the host, and returns its output. The input may be nil.
func (h Host) run(ctx context.Context, input io.Reader, script string) (string, error) {
	defer holdForLogin(ctx, h)()

	var out, errs bytes.Buffer
	cmd := h.command(ctx, script)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, &out, &errs
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return out.String(), cmp.Or[error](ctx.Err(), &scriptError{h.failure(err, errs.String()), cmd.ProcessState.ExitCode(), errs.String()})
	}
	return out.String(), nil
}

// scriptError is the failure of a script, with its exit code and its standard error.
type scriptError struct {
	error
	code int
	said string
}

func (h Host) failure(err error, said string) error {
	said = strings.TrimPrefix(strings.TrimSpace(strings.ReplaceAll(said, "\r", "")), "peer: ")
	return fmt.Errorf("%s: %s", h, cmp.Or(said, err.Error()))
}

// greeting is the first output of a relay. A login script may print text before it.
const greeting = "starling relay 1\n"

// Relay connects in and out to the peer at a socket. It is the other end of a connection over SSH. Unless cluster
// is empty, the machine must be a member of that cluster.
func Relay(ctx context.Context, socket, cluster string, in io.Reader, out io.Writer) error {
	call, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	got, err := client.New(socket).Machines(call, &apiv1.MachinesRequest{})
	if err != nil {
		return err
	}
	if cluster != "" && (got.GetCluster() != cluster || got.Self() == nil) {
		return errors.New("this machine is no longer a member of the context's cluster")
	}
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	// netutil.Splice would wait for the input to end, and a read of that can't be interrupted.
	go func() {
		defer conn.Close()
		_, _ = io.Copy(conn, in)
	}()
	_, _ = io.Copy(out, io.MultiReader(strings.NewReader(greeting), conn)) // the client reports a broken connection
	return nil
}

// dial connects to the host's peer. ssh ends when the connection is closed.
func (h Host) dial(ctx context.Context, cluster string) (net.Conn, error) {
	defer progress.Hold(ctx)() // ssh may ask for a password

	var errs bytes.Buffer
	missing := quote("echo", "the program peer is not installed there; run `peer machine add "+string(h)+"`")
	cmd := h.command(context.WithoutCancel(ctx), "command -v peer >/dev/null || {"+missing+" >&2; exit 1; }; exec peer relay"+quote(cluster))
	cmd.Stderr = &errs
	conn, err := startConnected(cmd)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	for seen, next := "", make([]byte, 1); seen != greeting; seen = seen[max(0, len(seen)+1-len(greeting)):] + string(next) {
		if _, err := conn.Read(next); err != nil {
			conn.Close()
			err = cmp.Or(cmd.Wait(), err)
			return nil, h.failure(err, errs.String())
		}
	}
	go cmd.Wait()
	return conn, nil
}

// Client returns a client for the first of the context's hosts whose peer answers. skipped gets the errors of the
// hosts before that one.
func (c Context) Client(skipped func(error)) *client.Client {
	var first atomic.Int64 // the host that answered last
	return client.NewRemote(func(ctx context.Context) (net.Conn, error) {
		var errs error
		for i := range c.Hosts {
			i = (i + int(first.Load())) % len(c.Hosts)
			conn, err := c.Hosts[i].dial(ctx, c.Cluster)
			if err == nil {
				first.Store(int64(i))
				if errs != nil {
					skipped(fmt.Errorf("%w\nusing %s instead", errs, c.Hosts[i]))
				}
				return conn, nil
			}
			errs = errors.Join(errs, err)
		}
		return nil, &client.NoPeerError{Err: cmp.Or(errs, errors.New("the context has no hosts"))}
	})
}

// machines asks the host's own peer for the members of its cluster.
func (h Host) machines(ctx context.Context) (*apiv1.MachinesResponse, error) {
	peer := Context{Hosts: []Host{h}}.Client(nil)
	defer peer.Close()
	return peer.Machines(ctx, &apiv1.MachinesRequest{})
}
