package keeper

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// Job is a piece of work that lasts.
type Job struct {
	// Arg is the argument of the process that began the job.
	Arg string
	// Files are the descriptors in [Config.Files], in that order. They don't block, so they support deadlines.
	Files []*os.File `json:"-"`
	// PID is the process that has brought the job. It waits until the job has started.
	PID int `json:"-"`
	// Resumed says that an earlier keeper has died during the job.
	Resumed bool
	// Asked says that the job was asked to end before it was resumed.
	Asked bool
}

// StartFunc prepares a job, and returns the function that does it. The context of that function ends when the job is
// asked to end. The job's files are closed after it has returned. A keeper calls both concurrently for different jobs.
type StartFunc func(Job) (run func(context.Context), err error)

// Config describes one type of job. All fields but Files are required.
type Config struct {
	// Command is the word with which the running program calls [Run], as in `PROGRAM COMMAND ARG`.
	Command string
	// Scope tells the keepers of several peers on one computer apart.
	Scope string
	// Files lists the inherited descriptors that the job uses.
	Files []int
	// Ready is an inherited descriptor from 3 to 9. It receives one byte and is closed once the job has started.
	Ready int
	Start StartFunc
}

// serveArg is the argument of the keeper's own process.
const serveArg = "keeper"

// resumedEnv is set in a process that a placeholder has started. Its value is askedValue if the placeholder has had SIGTERM.
const resumedEnv, askedValue = "STARLING_KEEPER_RESUMED", "asked"

// Begins reports whether the process with this argument begins a job. Otherwise it resumes one, or is a keeper.
func Begins(arg string) bool { return arg != serveArg && os.Getenv(resumedEnv) == "" }

// Run implements `PROGRAM COMMAND ARG`. It usually replaces the process with a placeholder, and does not return. If no
// keeper takes the job, the process does the job itself, and Run returns at its end.
func Run(cfg Config, arg string) error {
	signal.Ignore(syscall.SIGINT, syscall.SIGHUP, syscall.SIGPIPE)
	if arg == serveArg {
		return serve(cfg.Start)
	}

	for _, fd := range append([]int{cfg.Ready}, cfg.Files...) {
		if err := inherit(fd, false); err != nil { // a keeper that this process starts must not hold them
			return fmt.Errorf("take over descriptor %d: %w; this command is not meant to be typed", fd, err)
		}
	}

	job := Job{Arg: arg, PID: os.Getpid(), Resumed: !Begins(arg), Asked: os.Getenv(resumedEnv) == askedValue}
	if canHoldPlace() {
		keeper, err := delegate(cfg, job)
		if err == nil {
			return holdPlace(cfg, arg, keeper)
		}
	}
	return runAlone(cfg, job)
}

// runAlone does a job in this process.
func runAlone(cfg Config, job Job) error {
	asked, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()

	job.Files = openFiles(cfg.Files)
	defer closeFiles(job.Files)
	run, err := cfg.Start(job)
	if err != nil {
		return err
	}
	if err := reportReady(cfg.Ready); err != nil {
		return err
	}

	if job.Asked {
		cancel()
	}
	run(asked)
	return nil
}

func reportReady(fd int) error {
	ready := os.NewFile(uintptr(fd), "ready")
	defer ready.Close()
	if _, err := ready.Write([]byte{0}); err != nil {
		return fmt.Errorf("report that the job has started: %w", err)
	}
	return nil
}

func openFiles(fds []int) (files []*os.File) {
	for _, fd := range fds {
		_ = syscall.SetNonblock(fd, true) // fails only for a closed descriptor, whose reads fail too
		files = append(files, os.NewFile(uintptr(fd), "job"))
	}
	return files
}

func closeFiles(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}
