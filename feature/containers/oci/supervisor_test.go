package oci

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

// A pid file that is left from before a reboot may name any process.
func TestSupervisorTakesNoOtherProcess(t *testing.T) {
	s, err := NewSupervisor(SupervisorConfig{Logger: discard(), Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(s.pidPath(), []byte(strconv.Itoa(os.Getpid())), 0o600); err != nil {
		t.Fatal(err)
	}
	if process, err := s.adopt(); err == nil {
		process.Close()
		t.Error("it took the test itself for containerd")
	}
	if err := s.Stop(context.Background()); err != nil {
		t.Errorf("Stop returned %v", err)
	}
}

func TestSupervisorWithoutContainerd(t *testing.T) {
	s, err := NewSupervisor(SupervisorConfig{Logger: discard(), Dir: t.TempDir(), Binary: "no-such-containerd"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Run(context.Background()); err == nil || !strings.Contains(err.Error(), "install the package containerd") {
		t.Errorf("Run returned %v", err)
	}
	if s.HasRun() {
		t.Error("it takes a containerd to have run that does not exist")
	}
	if _, err := NewSupervisor(SupervisorConfig{Logger: discard(), Dir: filepath.Join("/", strings.Repeat("x", 100))}); err == nil || !strings.Contains(err.Error(), "shorter") {
		t.Errorf("a path too long for a socket: %v", err)
	}
}

func TestBackoff(t *testing.T) {
	var r restarts
	wait := time.Duration(0)
	for range 20 {
		wait = r.next(time.Second)
	}
	if wait != 30*time.Second {
		t.Errorf("the longest pause is %v", wait)
	}
	if wait = r.next(time.Hour); wait != 250*time.Millisecond {
		t.Errorf("after a long life the pause is %v", wait)
	}
}
