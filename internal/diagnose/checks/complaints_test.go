package checks

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

func TestASingleComplaintIsQuotedForAWhile(t *testing.T) {
	const line = "job 7 was rejected, since hunter22 is no queue"
	k := newTalker(time.Hour)
	reads(t, k.says(1, line, `::1 "GET /failed HTTP/1.1" 200`, "INFO 0 failed", "  at fail()", "done"))
	reads(t, k.check.Complaints([]Container{k.Container}),
		fmt.Sprintf("notice: pod/web-0: container app has lately written %q. ", strings.ReplaceAll(line, "hunter22", "***")))

	k.pass(3 * time.Minute)
	reads(t, k.check.Complaints([]Container{k.Container}))
}

func TestComplaintsThatAreNotQuoted(t *testing.T) {
	for line, age := range map[string]time.Duration{
		"WARNING: overcommit is off at the start": 0, "login failed with password abc": time.Hour, "ERROR: reported anyway": time.Hour,
		`open() "/x" failed (2: No such file), client: ::1, request: "GET /x"`:                time.Hour,
		strings.Repeat("so ", 40) + "token " + strings.Repeat("x ", 100) + "abc was rejected": time.Hour,
	} {
		k := newTalker(age)
		k.says(3, line)
		reads(t, k.check.Complaints([]Container{k.Container}))
	}
}

func TestAConfigIsNotBlamedForAReadOnlyDatabase(t *testing.T) {
	k := newTalker(time.Hour)
	k.Setup.Mounts = []pod.Mount{{Field: "spec.containers.app.mounts.code", Path: "/app", Type: pod.MountValues}}
	found := k.says(3, "sqlite3.OperationalError: attempt to write a readonly database")
	if len(found) != 1 || !strings.HasPrefix(found[0].GetRemedy(), "correct the owner") {
		t.Errorf("got %v", found)
	}
}

func TestAnErrorThatGoesOnReplacesOneThatHasStopped(t *testing.T) {
	k := newTalker(time.Hour)
	k.says(3, "ERROR: connection refused")
	found := k.says(90, "ERROR: no such table")
	if len(found) != 1 || !strings.Contains(found[0].GetRule(), "no such table") {
		t.Errorf("got %v", found)
	}
}

func TestALastComplaintIsQuotedBesideAnErrorThatHasStopped(t *testing.T) {
	k := newTalker(time.Hour)
	k.says(3, "io_uring: operation not permitted")
	k.says(1, "alarm NOSPACE raised")
	k.pass(3 * time.Minute)
	k.says(0)
	reads(t, k.check.Complaints([]Container{k.Container}), `notice: pod/web-0: container app has lately written "alarm NOSPACE raised". `)
}

func TestAProxyWithoutExceptions(t *testing.T) {
	c := Container{Setup: pod.Setup{Env: map[string]pod.Variable{"http_proxy": {Text: "http://proxy:3128"}}}}
	if list := proxyForAll(c); len(list) != 1 {
		t.Errorf("got %v", list)
	}
	c.Setup.Env["NO_PROXY"] = pod.Variable{Text: "api"}
	if list := proxyForAll(c); len(list) != 0 {
		t.Errorf("with NO_PROXY, got %v", list)
	}
}

func TestAWarningAtTheStartGetsNoRemedy(t *testing.T) {
	k := newTalker(0)
	k.says(3, "[Warning] io_uring: operation not permitted")
	k.pass(2 * time.Minute)
	if found := k.says(0); len(found) != 1 || found[0].GetRemedy() != "" {
		t.Errorf("got %v", found)
	}
}

func TestOnlyExceptionsAndPanicsAreQuotedForAnHour(t *testing.T) {
	for line, want := range map[string]string{
		"thread 'worker' panicked at main.rs":              "panicked",
		"sh: git: not found":                               "!git",
		"curl: (22) The requested URL returned error: 404": "!curl",
	} {
		k := newTalker(time.Hour)
		k.says(1, line)
		k.says(600, "heartbeat")
		mentions(t, k.check.Complaints([]Container{k.Container}), want)
	}
}

func TestAComplaintSaysWhetherItIsAFailure(t *testing.T) {
	for line, want := range map[string]string{"ValueError: no price": "true", "WARN the option is deprecated": ""} {
		k := newTalker(time.Hour)
		k.says(1, line, "heartbeat")
		if found := k.check.Complaints([]Container{k.Container}); len(found) != 1 || found[0].GetFigures()[finding.FigureFailure] != want {
			t.Errorf("%s: got %v", line, found)
		}
	}
}
