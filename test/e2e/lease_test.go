//go:build system

package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// isFrozen reports whether the kernel has frozen a process. With cgroup v1, its cgroup may never finish freezing if a probe was just
// starting, so this then looks at the threads of the process, which sleep uninterruptibly.
func isFrozen(pid int64) bool {
	cgroups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if v1 := regexp.MustCompile(`:freezer:(.*)`).FindSubmatch(cgroups); v1 != nil {
		state, _ := os.ReadFile(fmt.Sprintf("/sys/fs/cgroup/freezer%s/freezer.state", v1[1]))
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
		canRun := func(thread string) bool {
			status, _ := os.ReadFile(thread)
			return !strings.Contains(string(status), "State:\tD")
		}
		return string(state) == "FROZEN\n" || (string(state) == "FREEZING\n" && len(threads) > 0 && !slices.ContainsFunc(threads, canRun))
	}

	_, v2, _ := strings.Cut(strings.TrimSpace(string(cgroups)), "0::")
	events, _ := os.ReadFile("/sys/fs/cgroup" + v2 + "/cgroup.events")
	return strings.Contains(string(events), "frozen 1")
}

// session is one connection to a pod of the tests' image.
type session struct {
	conn    net.Conn
	answers *bufio.Reader
}

func (c *cluster) openSession(t *testing.T, n int, pod seen) (s session) {
	t.Helper()
	check(t, c.lab.Within(n, func() (err error) {
		s.conn, err = net.DialTimeout("tcp", net.JoinHostPort(pod.status("address"), "8080"), patience)
		return err
	}))
	t.Cleanup(func() { s.conn.Close() })
	s.answers = bufio.NewReader(s.conn)

	s.send(t)
	check(t, s.receive(patience))
	return s
}

func (s session) send(t *testing.T) {
	t.Helper()
	_, err := io.WriteString(s.conn, "GET / HTTP/1.1\r\nHost: pod\r\n\r\n")
	check(t, err)
}

func (s session) receive(limit time.Duration) error {
	s.conn.SetReadDeadline(time.Now().Add(limit))
	answer, err := http.ReadResponse(s.answers, nil)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

// A pod with a short lease outlives a false alarm and a restart of its peer. After a failover, it never runs again.
func TestShortLease(t *testing.T) {
	c := need(t)
	spec := podSpec{
		name: "leased", args: serve, grace: "1s", require: "node.hostname: m1", more: "  onLoss: failover\n",
		probes: `{startup: {tcp: 8080, period: 200ms, failures: 300}, ` +
			`liveness: {exec: [/bin/hello, --get, "http://[::1]:8080/"], period: 200ms, timeout: 10s, failures: 2}}`,
	}
	c.apply(t, 1, "alice", spec.String())
	first := c.awaitReady(t, 1, "leased")
	pid, client := first.number("containers.app.pid"), c.openSession(t, 1, first)
	goesOn := func(after string) {
		t.Helper()
		client.send(t)
		if err := client.receive(patience); err != nil {
			t.Fatalf("the connection has not outlived %s: %v", after, err)
		}
		if now := c.awaitReady(t, 1, "leased"); now.number("containers.app.pid") != pid {
			t.Fatalf("after %s, the pod is no longer the process %d: %v", after, pid, now)
		}
		says(t, c.must(t, 1, "metrics"), `starling_pod_freezes_total{machine="m1",namespace="default",workload="leased",pod="leased"} 1`)
	}

	signalVoters := func(signal syscall.Signal) {
		for _, n := range []int{2, 3} {
			voter := c.lab.PID(n)
			if voter == 0 {
				t.Fatalf("the peer of m%d has ended", n)
			}
			check(t, syscall.Kill(voter, signal))
		}
	}
	signalVoters(syscall.SIGSTOP)
	until(t, "the pod is frozen", func() bool { return isFrozen(pid) })
	client.send(t)
	refuses(t, c.ask(t, 1, "", "exec", "leased", "--", "/bin/hello"), "its pod is frozen")
	c.awaitText(t, 1, "leased", whyOnly("the pod is frozen, since m1 could not renew its lease"))
	signalVoters(syscall.SIGCONT)
	check(t, client.receive(patience))
	goesOn("a false alarm")
	c.whole(t)
	says(t, c.must(t, 2, "why", "leased", "--details"), "converged", "it was frozen once")

	check(t, c.lab.Stop(1))
	check(t, c.lab.Start(t.Context(), 1))
	c.whole(t)
	goesOn("a restart of its peer")

	spec.require = ""
	c.apply(t, 1, "alice", spec.String())
	c.awaitRev(t, 2, "leased", "2")
	c.laboratory(t, "partition", "1/2,3")
	until(t, "the pod is frozen again", func() bool {
		elsewhere := c.current(t, 2, "leased").number("containers.app.pid")
		frozen := isFrozen(pid)
		if !alive(pid) {
			t.Fatalf("the process %d was killed, and not frozen", pid)
		}
		if !frozen && elsewhere != 0 && elsewhere != pid {
			t.Fatalf("the pod has started as the process %d before %d was frozen", elsewhere, pid)
		}
		return frozen
	})
	client.send(t)
	c.await(t, 2, "leased", "in the majority", func(s seen) bool { return s.ready() && s.status("machine") != "m1" })
	c.laboratory(t, "heal")
	until(t, "the frozen process is killed", func() bool { return !alive(pid) })
	if client.receive(time.Second) == nil { // an answer would have arrived before the end of the process
		t.Error("the frozen process has answered a request after the failover")
	}
}
