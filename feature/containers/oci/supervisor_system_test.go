//go:build system

package oci

import (
	"context"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"
)

func TestSupervisorAdoptsAndRestarts(t *testing.T) {
	own := startOwnContainerd(t)
	pid := ownPID(t, own.supervisor)
	// The supervisor that started containerd has ended, and the next one adopts it.
	supervisor, err := NewSupervisor(own.supervisor.cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- supervisor.Run(ctx) }()
	<-supervisor.Ready()
	if !supervisor.HasRun() {
		t.Error("it does not know that a containerd has run here")
	}
	if got := ownPID(t, supervisor); got != pid {
		t.Fatalf("containerd was process %d, and is %d", pid, got)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	awaitAnother(t, supervisor, pid)
	cancel()
	if err := <-done; err != nil {
		t.Errorf("Run returned %v", err)
	}
	if !Answers(context.Background(), supervisor.Socket()) {
		t.Error("containerd went with its supervisor")
	}
	if err := supervisor.Stop(context.Background()); err != nil || Answers(context.Background(), supervisor.Socket()) {
		t.Errorf("Stop returned %v", err)
	}
	if err := supervisor.Stop(context.Background()); err != nil {
		t.Errorf("Stop, again, returned %v", err)
	}
}

// awaitAnother waits until containerd answers with another process ID.
func awaitAnother(t *testing.T, s *Supervisor, old int) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	replaced := func() bool {
		text, _ := os.ReadFile(s.pidPath()) // it is empty while the supervisor writes it
		pid, err := strconv.Atoi(string(text))
		return err == nil && pid != old
	}
	for !replaced() || !Answers(context.Background(), s.Socket()) {
		select {
		case <-deadline:
			t.Fatal("containerd was not started again")
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func ownPID(t *testing.T, s *Supervisor) int {
	t.Helper()
	text, err := os.ReadFile(s.pidPath())
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(string(text))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}
