// Probe runs inside containers during the tests and reports what a container sees.
package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Println("probe: no command")
		os.Exit(64)
	}
	args := os.Args[2:]
	switch os.Args[1] {
	case "wait":
		wait()
	case "stubborn":
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGTERM)
		fmt.Println("ignoring SIGTERM")
		for range signals {
			fmt.Println("signalled")
		}
	case "cat":
		cat(args)
	case "env":
		fmt.Println(strings.Join(os.Environ(), "\n"))
	case "args":
		fmt.Println(strings.Join(os.Args, " "))
	case "id":
		id()
	case "exit":
		code, _ := strconv.Atoi(args[0])
		for _, line := range args[1:] {
			fmt.Println(line)
		}
		fmt.Fprintln(os.Stderr, "exiting with", code)
		os.Exit(code)
	case "count":
		count(args)
		wait()
	case "tick":
		tick(args)
	case "echo":
		io.Copy(os.Stdout, os.Stdin)
	case "fork":
		fork(args)
	case "nest":
		nest(args)
	case "steps":
		steps(args[0])
	case "again": // replaces itself for ever
		panic(syscall.Exec("/bin/probe", os.Args, nil))
	case "write":
		if err := os.WriteFile(args[0], []byte(args[1]), 0o644); err != nil {
			panic(err)
		}
	case "mkdir":
		if os.Mkdir(args[0], 0o755) != nil {
			os.Exit(1)
		}
	case "thrash":
		thrash(args)
	case "terminal":
		terminal()
	default:
		fmt.Println("probe: unknown command", os.Args[1])
		os.Exit(64)
	}
}

// wait blocks until SIGTERM.
func wait() {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGTERM)
	fmt.Println("waiting")
	<-asked
	fmt.Println("asked to stop")
}

func cat(paths []string) {
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Stdout.Write(content)
	}
}

func id() {
	host, _ := os.Hostname()
	dir, _ := os.Getwd()
	status, _ := os.ReadFile("/proc/self/status")
	for line := range strings.Lines(string(status)) {
		if strings.HasPrefix(line, "NoNewPrivs") || strings.HasPrefix(line, "CapEff") || strings.HasPrefix(line, "Seccomp:") {
			fmt.Print(line)
		}
	}
	fmt.Printf("uid %d gid %d host %s dir %s\n", os.Getuid(), os.Getgid(), host, dir)
}

// fork runs a number of processes at the same time, and fails if one can't start.
func fork(args []string) {
	wanted, _ := strconv.Atoi(args[0])
	for n := range wanted {
		child := exec.Command("/bin/probe", "echo")
		if _, err := child.StdinPipe(); err != nil { // the open pipe keeps it running
			panic(err)
		}
		if err := child.Start(); err != nil {
			fmt.Println("after", n, "processes:", err)
			os.Exit(1)
		}
	}
}

// nest waits for a chain of processes, the last of which waits for a signal.
func nest(args []string) {
	depth, _ := strconv.Atoi(args[0])
	if depth == 0 {
		wait()
		return
	}
	child := exec.Command("/bin/probe", "nest", strconv.Itoa(depth-1))
	child.Stdout = os.Stdout
	child.Run()
}

// steps acts like a shell script: it makes a directory as soon as its child has ended, in whatever way. The child has its own group.
func steps(path string) {
	attributes := &syscall.ProcAttr{Files: []uintptr{0, 1, 2}, Sys: &syscall.SysProcAttr{Setpgid: true}}
	child, err := syscall.ForkExec("/bin/probe", []string{"/bin/probe", "nest", "1"}, attributes)
	if err != nil {
		panic(err)
	}
	syscall.Wait4(child, nil, 0, nil)
	syscall.Mkdir(path, 0o755)
}

// count writes numbered lines of a given width.
func count(args []string) {
	lines, _ := strconv.Atoi(args[0])
	width, _ := strconv.Atoi(args[1])
	for n := range lines {
		fmt.Printf("%0*d\n", width, n)
	}
}

// terminal prints the terminal's size after the first change.
func terminal() {
	resized := make(chan os.Signal, 1)
	signal.Notify(resized, syscall.SIGWINCH)
	fmt.Println("terminal", term.IsTerminal(0))
	for range resized {
		if width, height, err := term.GetSize(0); err == nil && width > 0 {
			fmt.Printf("size %dx%d\n", width, height)
			return
		}
	}
}

// tick writes the given number of numbered lines, 10,000 a second.
func tick(args []string) {
	lines, _ := strconv.Atoi(args[0])
	ticks := time.Tick(10 * time.Millisecond)
	for n := range lines {
		if n%100 == 0 {
			<-ticks
		}
		fmt.Printf("%08d\n", n)
	}
}
