// Witness runs in containers of Docker and of Starling, and describes each from the inside.
//
//	witness serve           is the container's program
//	witness wrap COMMAND    is the image's entrypoint, and also serves
//	witness report ADDRESS  prints one fact a line: its name, a tab and its value
//	witness connect ADDRESS prints only the facts about connections
//
// With the variable WITNESS, it stands in for any program, and writes to a journal instead; see journal.go.
package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	if service := os.Getenv("WITNESS"); service != "" {
		standIn(service)
		return
	}

	switch os.Args[1] {
	case "report":
		say("command", words(strings.ReplaceAll(read("/proc/1/cmdline"), "\x00", " ")))
		process()
		limits("1")
		mounts()
		files("/seen", "/run/secrets", "/.dockerenv")
		network(os.Args[2:])
	case "connect":
		connect(os.Args[2:])
	default:
		serve()
	}
}

// serve tells clients their address until a signal arrives, and notes that in the image's VOLUME.
func serve() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2)

	if l, err := net.Listen("tcp4", "0.0.0.0:"+os.Getenv("PORT")); err == nil {
		go func() {
			for {
				if conn, err := l.Accept(); err == nil {
					fmt.Fprint(conn, conn.RemoteAddr())
					conn.Close()
				}
			}
		}()
	}
	fmt.Println("serving")
	os.WriteFile("/seen/state/signal", fmt.Append(nil, <-signals), 0o644)
}

// facts gets the report.
var facts io.Writer = os.Stdout

func say(name string, value ...any) {
	fmt.Fprintf(facts, "%s\t%s\n", name, strings.ReplaceAll(strings.TrimSuffix(fmt.Sprintln(value...), "\n"), "\n", `\n`))
}

func read(path string) string {
	text, _ := os.ReadFile(path)
	return strings.TrimSpace(string(text))
}

func words(text string) string { return strings.Join(strings.Fields(text), " ") }

func process() {
	dir, _ := os.Getwd()
	say("directory", dir)
	host, _ := os.Hostname()
	say("hostname", host)
	if machine := os.Getenv("MACHINE"); machine != "" {
		say("has the machine's host name", host == machine)
		say("hosts file", words(read("/etc/hosts")))
	}
	say("oom_score_adj", read("/proc/1/oom_score_adj"))

	for line := range strings.Lines(read("/proc/self/status")) {
		name, value, _ := strings.Cut(line, ":")
		if slices.Contains([]string{"Uid", "Gid", "Groups", "Umask", "NoNewPrivs", "Seccomp", "SigIgn"}, name) {
			say(name, words(value))
		}
		if name == "CapBnd" {
			capabilities(words(value))
		}
	}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		say("variable "+name, value)
	}
}

// capabilities names three of a set, and gives the others as a number.
func capabilities(set string) {
	bits, _ := strconv.ParseUint(set, 16, 64)
	for name, bit := range map[string]uint64{"NET_RAW": 1 << 13, "MKNOD": 1 << 27, "AUDIT_WRITE": 1 << 29} {
		say("capability "+name, bits&bit != 0)
		bits &^= bit
	}
	say("other capabilities", fmt.Sprintf("%x", bits))
}

func limits(process string) {
	for line := range strings.Lines(read("/proc/" + process + "/limits")) {
		if name, ok := strings.CutPrefix(line[:25], "Max "); ok {
			say("limit of "+words(name), words(line[25:]))
		}
	}

	for name, paths := range map[string][]string{
		"memory":    {"memory.max", "memory/memory.limit_in_bytes"},
		"cpu":       {"cpu.max", "cpu/cpu.cfs_quota_us"},
		"processes": {"pids.max", "pids/pids.max"},
	} {
		limit := read("/sys/fs/cgroup/"+paths[0]) + read("/sys/fs/cgroup/"+paths[1])
		if name == "processes" && limit == "4194304" { // the kernel has no more
			limit = "max"
		}
		say("cgroup "+name, limit)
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

func files(tops ...string) {
	for _, top := range tops {
		filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return nil
			}

			info, _ := entry.Info()
			stat := info.Sys().(*syscall.Stat_t)
			content, err := os.Readlink(path)
			if err != nil {
				raw, _ := os.ReadFile(path)
				content = string(raw)
			}
			say("file "+path, fmt.Sprintf("%v %d:%d %.40q %08x", info.Mode(), stat.Uid, stat.Gid, content, crc32.ChecksumIEEE([]byte(content))))
			return nil
		})
	}
}

func network(addresses []string) {
	var own []string
	all, _ := net.InterfaceAddrs() // Docker gives each network a link, in any order
	for _, a := range all {
		if ip := a.(*net.IPNet).IP; !ip.IsLoopback() {
			own = append(own, ip.String())
		}
	}
	say("has a network", len(own) > 0)

	if len(own) > 0 {
		host, _ := os.Hostname()
		found, _ := net.LookupHost(host)
		say("own name leads to its link", len(found) > 0 && slices.Contains(own, found[0]))
	}
	connect(addresses)
}

// connect tries addresses. One that begins with ! is in another network of the project.
func connect(addresses []string) {
	for _, address := range addresses {
		address, apart := strings.CutPrefix(address, "!")
		name, _, _ := net.SplitHostPort(address)
		found, _ := net.LookupIP(name)

		if apart {
			say("name in another network", len(found) > 0)
		} else if name != "localhost" {
			var families []string
			for _, ip := range found {
				families = append(families, fmt.Sprint("IPv4 ", ip.To4() != nil, " private ", ip.IsPrivate()))
			}
			say("addresses of "+name, families)
		}

		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			say("connection to "+address, "failed", !apart && errors.Is(err, syscall.ECONNREFUSED))
			continue
		}

		conn.SetDeadline(time.Now().Add(time.Second))
		client, _ := io.ReadAll(conn)
		own, _, _ := net.SplitHostPort(conn.LocalAddr().String())
		say("connection to "+address, "answered", len(client) > 0)
		if net.ParseIP(name) == nil { // a published port may hide the client
			say("server at "+address+" sees the client", strings.HasPrefix(string(client), own+":"))
		}
		conn.Close()
	}
}
