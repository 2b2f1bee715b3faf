package main

import (
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// The exit codes that the storm tells apart. A command that was killed, or could not start, has noExit.
const (
	exitOK         = 0
	exitNotInForce = 8
	noExit         = -1
)

// invocation is a command that has ended.
type invocation struct {
	began, ended time.Time
	code         int
}

func (i invocation) succeeded() bool { return i.code == exitOK }

// command runs a command at a machine, or at another one if its peer is down.
func (s *storm) command(machine int, input string, args ...string) invocation {
	candidates := append([]int{machine}, allMachines()...)
	machine = candidates[max(slices.IndexFunc(candidates, func(m int) bool { return s.PID(m) != 0 }), 0)]

	began := time.Now()
	said, err := s.peer(machine, input, args...)
	done := invocation{began: began, ended: time.Now(), code: exitCode(err)}

	s.report.say("m%d$ %s: %s", machine, strings.Join(args, " "), outcome(said, err))
	s.report.detail("all of its output:\n%s", said)
	s.exits.add(exitKind{args[0], done.code})
	return done
}

func exitCode(err error) int {
	if err == nil {
		return exitOK
	}
	if exit, hasExited := errors.AsType[*exec.ExitError](err); hasExited {
		return exit.ExitCode()
	}
	return noExit
}

// outcome returns the beginning of a command's output in one line.
func outcome(said string, err error) string {
	if err != nil {
		said = fmt.Sprintf("FAILED with %d: %s", exitCode(err), said)
	}
	return fmt.Sprintf("%.300s", strings.ReplaceAll(said, "\n", " | "))
}

// exitKind is a subcommand with an exit code.
type exitKind struct {
	command string
	code    int
}

// countExits says how often each subcommand has exited with each code. That shows how much the storm has checked.
func countExits(exits []exitKind) string {
	counts := map[string]int{}
	for _, e := range exits {
		counts[fmt.Sprintf("%s with %d", e.command, e.code)]++
	}

	var parts []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s: %d", name, counts[name]))
	}
	return strings.Join(parts, ", ")
}

// journal is a list to which concurrent steps append. The zero value is empty.
type journal[T any] struct {
	mu      sync.Mutex // guards entries
	entries []T
}

func (j *journal[T]) add(entry T) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = append(j.entries, entry)
}

// all returns the entries, oldest first.
func (j *journal[T]) all() []T {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.entries)
}
