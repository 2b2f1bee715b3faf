package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// process is one run of a container.
type process struct {
	pid, machine int
	host, app    string
	// settings has the app's version, its secret and its config.
	settings     string
	began, ended time.Time
	link         *net.UnixConn
}

// runs reports whether the process lives. Its connection shows that at once, and the time of its end follows.
func (p process) runs() bool {
	raw, err := p.link.SyscallConn()
	if err != nil {
		return false
	}

	ready := 1
	err = raw.Control(func(fd uintptr) {
		for ready = -1; ready < 0; { // a signal may interrupt it
			ready, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		}
	})
	return err == nil && ready == 0
}

// witness knows which containers run, without asking a peer.
type witness struct {
	socket  string
	cgroups *regexp.Regexp // finds the number of the machine
	report  *report

	mu        sync.Mutex // guards processes
	processes []process
}

// listen takes note of containers until the listener is closed.
func (w *witness) listen(listener *net.UnixListener) {
	for {
		link, err := listener.AcceptUnix()
		if err != nil {
			return
		}
		go w.follow(link)
	}
}

func (w *witness) follow(link *net.UnixConn) {
	defer link.Close()
	p, err := w.identify(link)
	if err != nil {
		return // it has ended already
	}

	i := w.admit(p)
	if _, err := link.Read(make([]byte, 1)); err == nil {
		w.report.breach("%s has run on m%d after its successor had started", p.app, p.machine)
	}
	io.Copy(io.Discard, link)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.processes[i].ended = time.Now()
}

func (w *witness) identify(link *net.UnixConn) (process, error) {
	line, err := bufio.NewReader(link).ReadString('\n')
	if err != nil {
		return process{}, err
	}
	raw, err := link.SyscallConn()
	if err != nil {
		return process{}, err
	}

	var peer *unix.Ucred
	closed := raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := errors.Join(closed, err); err != nil {
		return process{}, err
	}
	cgroup, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", peer.Pid))
	place, words := w.cgroups.FindSubmatch(cgroup), strings.SplitN(strings.TrimSpace(line), " ", 3)
	if place == nil || len(words) < 3 {
		return process{}, errors.New("it is no container of the lab")
	}

	machine, err := strconv.Atoi(string(place[1]))
	return process{pid: int(peer.Pid), machine: machine, host: words[0], app: words[1], settings: words[2], began: time.Now(), link: link}, err
}

// admit adds a process, and returns its index. No writer may run twice at once, and no scheduled time of the job may start twice.
func (w *witness) admit(p process) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, other := range w.processes {
		switch {
		case other.app != p.app:
		case p.app == "tick" && scheduledTime(other.host) == scheduledTime(p.host):
			w.report.breach("the job's run %s has started twice, on m%d and on m%d", scheduledTime(p.host), other.machine, p.machine)
		case p.app == "orders" && other.machine != p.machine:
			other.link.Write([]byte{1}) // it may be frozen until its kill, so only an echo shows that it runs
		case slices.Contains(withData, p.app) && other.runs():
			w.report.breach("%s has started on m%d while it ran on m%d", p.app, p.machine, other.machine)
		}
	}

	w.report.detail("%s starts on m%d as process %d, with %s", p.host, p.machine, p.pid, p.settings)
	w.processes = append(w.processes, p)
	p.link.Write([]byte{1}) // it may go on
	return len(w.processes) - 1
}

// all returns every process so far, oldest first.
func (w *witness) all() []process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.processes)
}

// running returns the living processes of an app, oldest first.
func (w *witness) running(app string) []process {
	return slices.DeleteFunc(w.all(), func(p process) bool { return p.app != app || !p.runs() })
}

// settings returns those of each living process of an app.
func (w *witness) settings(app string) (list []string) {
	for _, p := range w.running(app) {
		list = append(list, p.settings)
	}
	return list
}

// lastMachine returns where an app has last started.
func (w *witness) lastMachine(app string) int {
	for _, p := range slices.Backward(w.all()) {
		if p.app == app {
			return p.machine
		}
	}
	return 1
}
