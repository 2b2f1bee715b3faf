package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/sim/lab"
)

// operations returns what people do. A stop, a deletion and a bad revision harm as long as the spec shows them; see watchSpecs.
func operations() []kind {
	restarts := func(r reach) harm { return harm{reach: r, allowance: afterRestart} }
	return []kind{
		{name: "change", weight: 5, run: change, harm: restarts(theWriter)},
		{name: "bad_image", weight: 2, run: tryRevision(missingImage), harm: restarts(theWriter)},
		{name: "bad_program", weight: 2, run: tryRevision(neverReady), harm: restarts(theWriter)},
		{name: "rollback", weight: 2, run: typing("rollback deployment/{app}"), harm: restarts(theWriter)},
		{name: "scale", weight: 2, run: typing("scale deployment/{app} {count}"), only: []string{"web"}},
		{name: "stop", weight: 1, run: typing("stop deployment/{app}", "start deployment/{app}"), harm: restarts(theApp)},
		{name: "delete", weight: 1, run: deleteApp, harm: restarts(theApp)},
		{name: "drain", weight: 4, run: typing("machine drain {machine}", "machine resume {machine}"), harm: restarts(writersThere)},
		{name: "balance", weight: 2, run: typing("machine balance"), harm: restarts(allWriters)},
		{name: "move", weight: 4, run: move, only: writers, harm: restarts(theWriter)},
		{
			name: "with_data", weight: 3, run: rollBackWithData, only: []string{"notes", "orders"}, harm: restarts(theWriter),
			breaks: func(st step) string { return "snapshot of " + st.app }, // a second rollback would undo the first
		},
		{name: "deploy", weight: 4, run: deployTwice},
		{name: "fork", weight: 2, run: forkProject},
		{name: "rotate", weight: 1, run: typing("secret rotate cookies key"), harm: restarts(allWriters)},
		{name: "configure", weight: 1, run: configure, harm: restarts(allWriters)},
		{name: "label", weight: 1, run: typing("machine label {machine} rack=r{count}")},
		{
			name: "rejoin", weight: 1, run: rejoin, breaks: itsMachine, harm: harm{theMachine, afterReturn, true},
			sparesFirst: func(uint64) bool { return true }, // the others join through it
		},
	}
}

// typing returns a step that runs a command, and after a while the one that undoes it, if any.
func typing(commands ...string) func(*storm, step) {
	return func(s *storm, st step) {
		words := strings.NewReplacer("{app}", st.app, "{machine}", lab.Name(st.machine), "{count}", strconv.Itoa(1+st.hold%5))
		for i, command := range commands {
			if i > 0 {
				s.hold(st.hold / 2)
			}
			if !s.command(st.other, "", strings.Fields(words.Replace(command))...).succeeded() {
				return
			}
		}
	}
}

func change(s *storm, st step) { s.apply(st.machine, s.workload(st.app, s.numbers.Add(1), flawless)) }

func configure(s *storm, st step) { s.apply(st.machine, mood(s.numbers.Add(1))) }

func tryRevision(f flaw) func(*storm, step) {
	return func(s *storm, st step) {
		if s.apply(st.machine, s.workload(st.app, s.numbers.Add(1), f)) {
			s.hold(st.hold)
			change(s, st)
		}
	}
}

// move moves a volume. A request that can't be met stays, and restarts the app whenever it can, so the step ends by cancelling it.
func move(s *storm, st step) {
	volume := st.app + "-0-data"
	if !s.command(st.other, "", "volume", "move", volume, lab.Name(st.other)).succeeded() {
		s.hold(st.hold / 2)
		s.command(st.other, "", "volume", "cancel", volume)
	}
}

func deleteApp(s *storm, st step) {
	if s.command(st.machine, "", "delete", "deployment/"+st.app).succeeded() {
		s.hold(st.hold / 3)
		change(s, st)
	}
}

// rejoin makes a machine leave with all its data, and join as a new one when the round ends.
func rejoin(s *storm, st step) {
	m := st.machine
	leave := []string{
		s.program, "leave", "--purge", "--data=" + s.dataDir(m), "--listen-socket=" + s.Socket(m), "--scope=" + s.Namespace(m),
		"--containerd=" + s.Containerd(), fmt.Sprintf("--machine-id=lab-%s-%d", s.name, m),
	}
	said, err := s.inside(m, "", leave...)
	if err != nil && leavesOnlyOldData(said) {
		said, err = s.inside(m, "", append(leave, "--now", "--yes")...)
	}
	s.report.say("m%d$ leave --purge: %s", m, outcome(said, err))
	if err != nil {
		return
	}

	if err := os.Remove(s.dir(strconv.Itoa(m), "member")); err != nil {
		s.report.breach("forget the membership of m%d: %v", m, err)
	}
	s.holdToEnd()
	s.boot(m)
}

// leavesOnlyOldData reports whether a machine has refused to leave only because of snapshots, and of data that is set aside or deleted.
func leavesOnlyOldData(said string) bool {
	left := regexp.MustCompile(`--purge erases \S+: ([^,]*),`).FindAllStringSubmatch(said, -1)
	old := []string{"data that was set aside", "a snapshot", "the discarded data", "the deleted data"}
	return len(left) > 0 && !slices.ContainsFunc(left, func(match []string) bool { return !slices.Contains(old, match[1]) })
}
