package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
)

func itsMachine(st step) string { return lab.Name(st.machine) }

func theSame(thing string) func(step) string { return func(step) string { return thing } }

func isEven(seed uint64) bool { return seed%2 == 0 }

// faults returns what happens to the machines.
func faults() []kind {
	ofMachine, ofNetwork := harm{theMachine, afterReturn, true}, harm{everyone, afterReturn, true}
	return []kind{
		{name: "kill", weight: 6, run: killContainer, harm: harm{reach: theApp, allowance: afterRestart}},
		{name: "shim", weight: 2, run: killShim, harm: harm{reach: theMachine, allowance: afterRestart}},
		{name: "power", weight: 5, run: cutPower, breaks: itsMachine, sparesFirst: isEven, harm: ofMachine},
		{name: "crash", weight: 4, run: killPeer, breaks: itsMachine, sparesFirst: isEven, harm: ofMachine},
		{name: "freeze", weight: 3, run: freezePeer, breaks: itsMachine, harm: ofMachine},
		{name: "late", weight: 4, run: delayPeer, breaks: itsMachine, harm: harm{reach: nobody}},
		{name: "fill", weight: 3, run: fillDisk, breaks: itsMachine, harm: harm{theMachine, afterRetries, true}},
		{name: "containerd", weight: 2, run: restartContainerd, breaks: theSame("containerd"), harm: harm{nobody, afterRetries, true}},
		{name: "isolate", weight: 3, run: partition(1), breaks: theSame("network"), harm: ofMachine},
		{name: "halve", weight: 2, run: partition(2), breaks: theSame("network"), harm: ofNetwork},
		{name: "deafen", weight: 3, run: deafen, breaks: func(st step) string { return "filter of " + itsMachine(st) }, harm: ofMachine},
		{name: "loss", weight: 1, run: losePackets, breaks: theSame("loss"), harm: ofNetwork},
	}
}

// must runs a subcommand of `peer lab`. If that fails, the storm is not what it claims to be.
func (s *storm) must(input string, args ...string) string {
	said, err := s.control(input, args...)
	if err != nil {
		s.report.breach("the lab fails: %v", err)
	}
	return said
}

// boot starts a machine. One that can't start in the storm gets further attempts after it.
func (s *storm) boot(machine int) {
	for range 3 {
		_, err := s.control("", "start", strconv.Itoa(machine))
		if err == nil || s.PID(machine) != 0 {
			return
		}
		s.report.say("m%d has not started: %.400s", machine, err)
		s.holdToEnd()
		time.Sleep(5 * time.Second)
	}
}

func killContainer(s *storm, st step) {
	if running := s.witness.running(st.app); len(running) > 0 {
		unix.Kill(running[0].pid, unix.SIGKILL)
	}
}

// killShim kills the shim of a container on the step's machine, and so all that share it.
func killShim(s *storm, st step) {
	for _, p := range s.witness.all() {
		if p.machine != st.machine || !p.runs() {
			continue
		}

		parent := procFigure(p.pid, "PPid")
		if strings.Contains(commandLine(parent), "-namespace\x00"+s.Namespace(p.machine)+"\x00") {
			unix.Kill(parent, unix.SIGKILL)
			return
		}
	}
}

func commandLine(pid int) string {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return string(line)
}

// procFigure returns a number from the status of a process, or 0.
func procFigure(pid int, name string) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return int(figure(string(status), name+":"))
}

// figure returns the number after a word that begins a line, or 0.
func figure(text, word string) float64 {
	match := regexp.MustCompile(`(?m)^` + word + `\s+(\S+)`).FindStringSubmatch(text)
	if match == nil {
		return 0
	}
	n, _ := strconv.ParseFloat(match[1], 64)
	return n
}

func cutPower(s *storm, st step) {
	s.containerd.Lock() // the lab ends the containers through it
	s.must("", "kill", strconv.Itoa(st.machine))
	s.containerd.Unlock()

	s.hold(st.hold)
	s.boot(st.machine)
}

// killPeer ends only the peer. Mostly it returns at once, as under systemd.
func killPeer(s *storm, st step) {
	s.must("", "kill", strconv.Itoa(st.machine), "--peer")
	if st.hold < 40 {
		st.hold = 1
	}
	s.hold(st.hold)
	s.boot(st.machine)
}

func freezePeer(s *storm, st step) {
	if pid := s.PID(st.machine); pid != 0 {
		unix.Kill(pid, unix.SIGSTOP)
		s.hold(st.hold)
		unix.Kill(pid, unix.SIGCONT)
	}
}

// delayPeer lets a peer run only for a fifth of each second. It answers late, but never so late that the others give it up.
func delayPeer(s *storm, st step) {
	pid := s.PID(st.machine)
	if pid == 0 {
		return
	}

	ctx, cancel := context.WithCancel(context.Background())
	var pausing sync.WaitGroup
	pausing.Go(func() {
		for syncs.After(ctx, 200*time.Millisecond) {
			unix.Kill(pid, unix.SIGSTOP)
			syncs.After(ctx, 800*time.Millisecond)
			unix.Kill(pid, unix.SIGCONT)
		}
	})

	s.hold(st.hold)
	cancel()
	pausing.Wait()
}

// fillDisk takes all room on a machine's own disk. The lab's containerd is not there.
func fillDisk(s *storm, st step) {
	var disk, parent unix.Stat_t
	dir := s.dataDir(st.machine)
	if unix.Stat(dir, &disk) != nil || unix.Stat(s.dir(), &parent) != nil || disk.Dev == parent.Dev {
		return
	}
	file, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return
	}
	defer unix.Close(file)

	var taken int64
	for size := int64(1) << 33; size >= 4096; size /= 2 {
		if unix.Fallocate(file, 0, taken, size) == nil {
			taken += size
		}
	}
	s.hold(st.hold)
}

// restartContainerd ends the lab's own containerd for some seconds. A lab that uses the system's is spared.
func restartContainerd(s *storm, st step) {
	s.containerd.Lock()
	defer s.containerd.Unlock()

	dir := s.dir("containerd")
	text, _ := os.ReadFile(dir + "/containerd.pid")
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	if !strings.Contains(commandLine(pid), dir) {
		return
	}
	unix.Kill(pid, []unix.Signal{unix.SIGTERM, unix.SIGKILL}[st.hold%2])
	time.Sleep(seconds(1 + st.hold/6))

	supervisor, err := oci.NewSupervisor(oci.SupervisorConfig{Logger: slog.New(slog.DiscardHandler), Dir: dir})
	if err == nil {
		err = supervisor.Start(context.Background())
	}
	if err != nil {
		s.report.breach("start containerd again: %v", err)
	}
}

// partition returns a step that cuts one or two machines off.
func partition(size int) func(*storm, step) {
	return func(s *storm, st step) {
		s.must("", "partition", strings.Join([]string{strconv.Itoa(st.machine), strconv.Itoa(st.other)}[:size], ","))
		s.hold(st.hold)
		s.must("", "heal")
	}
}

// deafen makes a machine drop the packets of one other, or of all. Its own still arrive.
func deafen(s *storm, st step) {
	rule := "meta protocol != arp drop"
	link, _ := s.inside(st.other, "", "ip", "link", "show", "eth0")
	if mac := regexp.MustCompile(`link/ether (\S+)`).FindStringSubmatch(link); mac != nil && st.hold%2 == 1 {
		rule = "ether saddr " + mac[1] + " drop"
	}

	table := "table netdev storm {\n chain c {\n type filter hook ingress device eth0 priority 0\n " + rule + "\n }\n}\n"
	s.must(table, "exec", strconv.Itoa(st.machine), "--", "nft", "-f", "-")
	s.hold(st.hold)
	s.must("", "exec", strconv.Itoa(st.machine), "--", "nft", "delete table netdev storm")
}

func losePackets(s *storm, st step) {
	s.must("", "loss", strconv.Itoa(5*st.other))
	s.hold(st.hold)
	s.must("", "loss", "0")
}
