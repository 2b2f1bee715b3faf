//go:build apps

package apps

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// program is the peer that `make apps` has built.
var program = flag.String("peer", "../../bin/peer", "the program to test")

const (
	labName = "apps"
	// patience limits each wait. The programs may share two cores.
	patience = 2 * time.Minute
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// lab is a cluster of three machines for one test.
type lab struct{ t *testing.T }

// newLab starts a lab that has some images.
func newLab(t *testing.T, images ...string) lab {
	if os.Geteuid() != 0 {
		t.Fatal("a lab needs root")
	}
	var archives []string
	for _, image := range images {
		archives = append(archives, archiveOf(t, image))
	}

	l := lab{t}
	l.try("lab", "down", "--name", labName) // of a run that was interrupted
	t.Cleanup(func() {
		if t.Failed() {
			pods, _ := l.tryPeer("get", "pods", "-o", "wide")
			t.Log(pods)
		}
		l.must("lab", "down", "--name", labName)
	})
	l.must("lab", "up", "--name", labName, "--nodes", "3")

	for _, archive := range archives {
		l.peer("image", "load", "-f", archive)
	}
	return l
}

// try runs the program, and returns its output and whether it has succeeded.
func (l lab) try(args ...string) (out string, ok bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(l.t.Context()), patience+time.Minute)
	defer cancel()
	raw, err := exec.CommandContext(ctx, *program, args...).CombinedOutput()
	return string(raw), err == nil
}

func (l lab) must(args ...string) string {
	l.t.Helper()
	out, ok := l.try(args...)
	if !ok {
		l.t.Fatalf("peer %s:\n%s", strings.Join(args, " "), out)
	}
	return out
}

func (l lab) tryPeer(args ...string) (string, bool) {
	return l.try(append([]string{"--lab", labName + "/1"}, args...)...)
}

// peer runs a command on m1 that has to succeed.
func (l lab) peer(args ...string) string {
	l.t.Helper()
	return l.must(append([]string{"--lab", labName + "/1"}, args...)...)
}

// files returns the flags for some files of testdata.
func files(names ...string) (flags []string) {
	for _, name := range names {
		flags = append(flags, "-f", "testdata/"+name)
	}
	return flags
}

var deploymentKey = regexp.MustCompile(`(?m)^deployment/\S+`)

// apply applies files of testdata, and waits until their deployments are ready.
func (l lab) apply(names ...string) {
	l.t.Helper()
	keys := deploymentKey.FindAllString(l.peer(append([]string{"apply"}, files(names...)...)...), -1)
	if len(keys) > 0 {
		l.until("the deployments are ready", "", func() (string, bool) {
			return l.tryPeer(append([]string{"wait", "--timeout", "10s"}, keys...)...)
		})
	}
}

// until repeats an attempt until it succeeds with an output that matches a pattern, and returns that.
func (l lab) until(what, pattern string, attempt func() (string, bool)) string {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()

	for {
		out, ok := attempt()
		if ok && regexp.MustCompile(pattern).MatchString(out) {
			return out
		}
		if !syncs.After(ctx, time.Second) {
			l.t.Fatalf("%s: want %q, got\n%s", what, pattern, out)
		}
	}
}

// in waits until a script in a service's pod succeeds and prints a match of a pattern.
func (l lab) in(service, script, pattern string) string {
	l.t.Helper()
	return l.until(service+": "+script, pattern, func() (string, bool) {
		out, ok := l.tryPeer("exec", service, "--", "bash", "-c", script)
		return chosenPod.ReplaceAllString(out, ""), ok
	})
}

// chosenPod matches the note with which exec begins if a service has several pods.
var chosenPod = regexp.MustCompile(`^deployment/.* this is pod/.*\n`)

// on is like in, for a script in the network of machine n.
func (l lab) on(n int, script, pattern string) string {
	l.t.Helper()
	return l.until(script, pattern, func() (string, bool) {
		return l.try("lab", "exec", "--name", labName, fmt.Sprint(n), "--", "env", "no_proxy=*", "bash", "-eo", "pipefail", "-c", script)
	})
}

// logs waits until the output of a service has a match of a pattern.
func (l lab) logs(service, pattern string) string {
	l.t.Helper()
	return l.until("the output of "+service, pattern, func() (string, bool) { return l.tryPeer("logs", service) })
}

var machineName = regexp.MustCompile(`\bm(\d)\b`)

// machineOf returns the number of the machine that runs the first pod of a service.
func (l lab) machineOf(namespace, service string) string {
	l.t.Helper()
	for line := range strings.Lines(l.peer("get", "pods", "-n", namespace)) {
		if m := machineName.FindStringSubmatch(line); m != nil && strings.HasPrefix(line, "pod/"+namespace+"/"+service+"-") {
			return m[1]
		}
	}
	l.t.Fatalf("%s has no pod", service)
	return ""
}

// power switches a machine off or on, with the verb kill or start.
func (l lab) power(verb, machine string) {
	l.t.Helper()
	l.must("lab", verb, "--name", labName, machine)
}
