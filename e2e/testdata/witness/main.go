// Witness runs in containers of Docker and of Starling, and reports what they see.
//
//	witness serve           is the container's program
//	witness wrap COMMAND    is the image's entrypoint, and also serves
//	witness report ADDRESS  prints one fact a line: its name, a tab and its value
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() {
	if os.Args[1] != "report" {
		serve()
		return
	}

	process()
	limits()
	mounts()
	files()
	network(os.Args[2:])
}

// serve accepts connections until a signal arrives, and notes that in the image's VOLUME.
func serve() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2)

	if l, err := net.Listen("tcp4", "0.0.0.0:"+os.Getenv("PORT")); err == nil {
		go func() {
			for {
				if conn, err := l.Accept(); err == nil {
					conn.Close()
				}
			}
		}()
	}
	fmt.Println("serving")
	os.WriteFile("/seen/state/signal", fmt.Append(nil, <-signals), 0o644)
}

func say(name string, value ...any) { fmt.Printf("%s\t%s", name, fmt.Sprintln(value...)) }

func read(path string) string {
	text, _ := os.ReadFile(path)
	return strings.TrimSpace(string(text))
}

func words(text string) string { return strings.Join(strings.Fields(text), " ") }

func process() {
	say("command", words(strings.ReplaceAll(read("/proc/1/cmdline"), "\x00", " ")))
	dir, _ := os.Getwd()
	say("directory", dir)
	host, _ := os.Hostname()
	say("hostname", host)
	say("oom_score_adj", read("/proc/1/oom_score_adj"))

	for line := range strings.Lines(read("/proc/self/status")) {
		name, value, _ := strings.Cut(line, ":")
		if slices.Contains([]string{"Uid", "Gid", "Groups", "Umask", "CapBnd", "NoNewPrivs", "Seccomp", "SigIgn"}, name) {
			say(name, words(value))
		}
	}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		say("variable "+name, value)
	}
}

func limits() {
	for line := range strings.Lines(read("/proc/1/limits")) {
		if name, ok := strings.CutPrefix(line[:25], "Max "); ok {
			say("limit of "+words(name), words(line[25:]))
		}
	}

	for name, paths := range map[string][]string{
		"memory":    {"memory.max", "memory/memory.limit_in_bytes"},
		"cpu":       {"cpu.max", "cpu/cpu.cfs_quota_us"},
		"processes": {"pids.max", "pids/pids.max"},
	} {
		say("cgroup "+name, read("/sys/fs/cgroup/"+paths[0])+read("/sys/fs/cgroup/"+paths[1]))
	}
	for _, name := range []string{"ipv4/ip_unprivileged_port_start", "ipv4/ping_group_range", "core/somaxconn"} {
		say("sysctl "+filepath.Base(name), words(read("/proc/sys/net/"+name)))
	}
}

func mounts() {
	for line := range strings.Lines(read("/proc/self/mounts")) {
		fields := strings.Fields(line)
		at, options := fields[1], strings.Split(fields[3], ",")
		if strings.HasPrefix(at, "/proc/") || strings.HasPrefix(at, "/sys/") && at != "/sys/fs/cgroup" {
			continue // the masked paths depend on the version of Docker
		}

		// Other options come from the machine's file systems.
		options = slices.DeleteFunc(options, func(option string) bool {
			return option != "ro" && option != "rw" && !(strings.HasPrefix(at, "/seen/tmp") || at == "/dev/shm") ||
				option == "relatime" || option == "inode64"
		})
		say("mount "+at, strings.Join(options, ","))
	}
}

func files() {
	for _, top := range []string{"/seen", "/run/secrets"} {
		filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return nil
			}

			info, _ := entry.Info()
			stat := info.Sys().(*syscall.Stat_t)
			content, err := os.Readlink(path)
			if err != nil {
				content = read(path)
			}
			say("file "+path, fmt.Sprintf("%v %d:%d %.40q", info.Mode(), stat.Uid, stat.Gid, content))
			return nil
		})
	}
}

func network(addresses []string) {
	links, _ := net.Interfaces()
	say("has a network", slices.ContainsFunc(links, func(l net.Interface) bool { return l.Name == "eth0" }))

	for _, address := range addresses {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err == nil {
			conn.Close()
		}
		if refused := errors.Is(err, syscall.ECONNREFUSED); refused && strings.HasSuffix(address, ":9") {
			say("connection to "+address, "refused")
		} else {
			say("connection to "+address, err == nil)
		}
	}
}
