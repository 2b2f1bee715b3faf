//go:build apps

package apps

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// journal is the directory that the containers of a project share with the test; see the witness.
type journal struct {
	dir     string
	project resolved
}

func newJournal(t *testing.T, root string, project resolved) journal {
	j := journal{filepath.Join(root, "journal"), project}
	j.write(t, "events", "")

	for name, s := range project.Services {
		paths := []string{"/seen"}
		for _, v := range s.Volumes {
			if v.Target != "/journal" {
				paths = append(paths, v.Target)
			}
		}
		for _, text := range s.Tmpfs {
			paths = append(paths, strings.Split(text, ":")[0])
		}
		for _, use := range s.Secrets {
			paths = append(paths, use.path("/run/secrets"))
		}
		for _, use := range s.Configs {
			paths = append(paths, use.path("/"))
		}

		j.write(t, name+".paths", strings.Join(paths, "\n"))
		if project.ends(name) {
			j.write(t, name+".ends", "")
		}
		if strings.HasPrefix(s.NetworkMode, "service:") {
			j.write(t, name+".guest", "")
		}
		check(t, os.Mkdir(filepath.Join(j.dir, name), 0o777))
		check(t, os.Chmod(filepath.Join(j.dir, name), 0o777))
	}
	return j
}

// write writes a file that any user may change.
func (j journal) write(t *testing.T, name, content string) {
	check(t, os.MkdirAll(j.dir, 0o777))
	check(t, os.Chmod(j.dir, 0o777))
	next := filepath.Join(j.dir, "next")
	check(t, os.WriteFile(next, []byte(content), 0o666))
	check(t, os.Chmod(next, 0o666))
	check(t, os.Rename(next, filepath.Join(j.dir, name)))
}

func (j journal) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(j.dir, name))
	return string(text)
}

type event struct {
	at   int
	name string
}

// events returns those of a service whose names begin with one of some prefixes, in their order.
func (j journal) events(service string, prefixes ...string) (list []event) {
	for line := range strings.Lines(j.read("events")) {
		var e event
		var of string
		_, err := fmt.Sscan(line, &e.at, &of, &e.name)
		if err == nil && of == service && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(e.name, p) }) {
			list = append(list, e)
		}
	}
	slices.SortStableFunc(list, func(a, b event) int { return a.at - b.at })
	return list
}

// isUp reports whether all containers have started, with their probes and hooks.
func (j journal) isUp() bool {
	for name, s := range j.project.Services {
		hasProbe := len(s.Healthcheck.Test) > 1 && !s.Healthcheck.Disable && s.replicas() > 0 && !j.project.ends(name)
		if len(j.events(name, "start", "post_start")) < s.replicas()*(1+len(s.PostStart)) || (hasProbe && j.read(name+"/probe") == "") {
			return false
		}
	}
	return true
}

// hasTriedNames reports whether all services that run have reported their names.
func (j journal) hasTriedNames() bool {
	for name, s := range j.project.Services {
		if s.replicas() > 0 && !j.project.ends(name) && j.read(name+"/names") == "" {
			return false
		}
	}
	return true
}

// isDown reports whether all containers have ended.
func (j journal) isDown() bool {
	for name := range j.project.Services {
		if len(j.events(name, "exit")) < len(j.events(name, "start")) {
			return false
		}
	}
	return true
}

// order returns the facts about the order of a service's events, and about those of its dependencies.
func (j journal) order(service string) string {
	s := j.project.Services[service]
	var own []string
	for _, e := range j.events(service, "pre_", "start", "post_", "signal", "exit") {
		own = append(own, e.name)
	}
	if s.replicas() > 1 { // theirs interleave
		slices.Sort(own)
	}
	facts := fmt.Sprintln("events\t", own)

	precedes := func(earlier, later []event) bool {
		return len(earlier) > 0 && len(later) > 0 && earlier[len(earlier)-1].at <= later[0].at
	}
	for other, on := range s.DependsOn {
		awaited := map[string]string{"service_started": "start", "service_healthy": "healthy", "service_completed_successfully": "exit"}
		facts += fmt.Sprintf("starts after %s\t%v\n", other, precedes(j.events(other, awaited[on.Condition]), j.events(service, "start")))
		facts += fmt.Sprintf("stops before %s\t%v\n", other, precedes(j.events(service, "exit"), j.events(other, "pre_stop", "signal")))
	}
	return facts
}

// facts returns the report of one of a service's roles, or the facts about its order.
func (j journal) facts(service, role string) string {
	if role == "order" {
		return j.order(service)
	}

	var facts strings.Builder
	for line := range strings.Lines(j.read(service + "/" + role)) {
		fact, value, _ := strings.Cut(line, "\t")
		facts.WriteString(j.project.qualify(service, fact, value))
	}
	return facts.String()
}
