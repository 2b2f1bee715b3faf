package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The test and the containers of a project share the directory /journal:
//
//	SERVICE.paths         from the test: the paths whose files a service reports
//	SERVICE.ends          from the test: the service ends by itself
//	SERVICE.guest         from the test: it shares the network of another service
//	names                 from the test, once all have started: the names to try
//	events                a line for each event: hundredths of a second since the boot, the service, and the event
//	SERVICE/ROLE          the facts that its program, probe or hook has seen
const journal = "/journal/"

// namePort is where a service tells its name.
const namePort = "4999"

// pause is long enough that the next step, if it did not wait, would come first.
const pause = 400 * time.Millisecond

// standIn is a service's program, or with an argument such as "hook:post_start-1" or "hook:probe" another of its commands.
func standIn(service string) {
	role := "program"
	if len(os.Args) > 2 && os.Args[1] == "-c" && strings.HasPrefix(os.Args[2], "hook:probe") {
		role = "probe"
	} else if i := slices.IndexFunc(os.Args, func(word string) bool { return strings.HasPrefix(word, "hook:") }); i > 0 {
		role = strings.TrimPrefix(os.Args[i], "hook:")
	}

	switch role {
	case "program":
		program(service)
	case "probe":
		probe(service)
	default:
		report(service, role, process)
		time.Sleep(pause)
		event(service, role, now())
	}
}

func program(service string) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH)
	if !exists(service + ".guest") {
		go tellName(service)
	}

	report(service, "program", func() {
		say("is process 1", os.Getpid() == 1)
		process()
		limits("self")
		mounts()
		files(strings.Split(read(journal+service+".paths"), "\n")...)
	})
	event(service, "start", started())

	if !exists(service + ".ends") {
		go tryNames(service)
		received := <-signals
		event(service, fmt.Sprintf("signal-%d", received), now())
	}
	time.Sleep(pause)
	event(service, "exit", now())
}

// probe passes once the container is a second old.
func probe(service string) {
	if now() < started()+100 {
		os.Exit(1)
	}
	if !exists(service + "/probe") {
		event(service, "healthy", now())
		report(service, "probe", process)
	}
}

func exists(name string) bool {
	_, err := os.Stat(journal + name)
	return err == nil
}

// report replaces the facts of a role with the arguments, and with those that see says.
func report(service, role string, see func()) {
	var text strings.Builder
	facts = &text
	say("arguments", fmt.Sprintf("%q", os.Args))
	see()

	f, _ := os.CreateTemp(journal, "new")
	f.WriteString(text.String())
	f.Close()
	os.Rename(f.Name(), journal+service+"/"+role)
}

func event(service, name string, at int) {
	f, _ := os.OpenFile(journal+"events", os.O_WRONLY|os.O_APPEND, 0)
	fmt.Fprintln(f, at, service, name)
	f.Close()
}

func now() (hundredths int) {
	fmt.Sscan(strings.Replace(read("/proc/uptime"), ".", "", 1), &hundredths)
	return hundredths
}

// started returns when the container's first process began, which does not depend on how soon this program runs.
func started() (hundredths int) {
	stat := read("/proc/1/stat")
	fmt.Sscan(strings.Fields(stat[strings.LastIndex(stat, ")"):])[20], &hundredths)
	return hundredths
}

func tellName(service string) {
	l, err := net.Listen("tcp4", "0.0.0.0:"+namePort)
	for err == nil {
		var conn net.Conn
		if conn, err = l.Accept(); err == nil {
			io.WriteString(conn, service)
			conn.Close()
		}
	}
}

// tryNames reports which service each name leads to, and retries those without one. Of a name with ? before it, it reports the address.
func tryNames(service string) {
	var answers []string
	for ; ; time.Sleep(pause) {
		names := strings.Fields(read(journal + "names"))
		if len(names) == 0 {
			continue
		}
		if answers == nil {
			answers = slices.Repeat([]string{"nothing"}, len(names))
		}

		var wg sync.WaitGroup
		turns := make(chan struct{}, 4) // a large project would flood its name server
		for i, name := range names {
			if answers[i] == "nothing" || answers[i] == "no answer" {
				turns <- struct{}{}
				wg.Go(func() {
					answers[i] = try(name)
					<-turns
				})
			}
		}
		wg.Wait()

		report(service, "names", func() {
			for i, name := range names {
				say("name "+strings.TrimPrefix(name, "?"), answers[i])
			}
		})
	}
}

func try(name string) string {
	if name, isForeign := strings.CutPrefix(name, "?"); isForeign {
		for line := range strings.Lines(read("/etc/hosts")) {
			if address, rest, _ := strings.Cut(words(line)+" ", " "); strings.Contains(" "+rest, " "+name+" ") {
				return address
			}
		}
		return "nothing"
	}

	conn, err := net.DialTimeout("tcp", name+":"+namePort, 2*time.Second)
	if _, isUnknown := errors.AsType[*net.DNSError](err); isUnknown {
		return "nothing"
	} else if err != nil {
		return "no answer"
	}
	defer conn.Close()

	conn.SetDeadline(time.Now().Add(2 * time.Second))
	if answer, _ := io.ReadAll(conn); len(answer) > 0 {
		return string(answer)
	}
	return "no answer"
}
