package checks

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/pod"
)

// mentions checks that findings have all the parts. One that begins with "!" must be missing.
func mentions(t *testing.T, found []*apiv1.Finding, parts ...string) {
	t.Helper()
	got := ""
	for _, f := range found {
		got += f.GetSeverity() + ": " + f.GetRule() + ". " + f.GetRemedy() + "\n"
	}
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(got, text) == absent {
			t.Errorf("want %q in %q", part, got)
		}
	}
}

func TestKnownCausesAreWarningsWithAdvice(t *testing.T) {
	for line, advice := range map[string]string{
		"Error 99 connecting to cache:6379. Cannot assign requested address.": "local ports",
		"listen tcp 192.0.2.1:80: bind: cannot assign requested address":      "all addresses",
		"dial tcp [::1]:80: connect: cannot assign requested address":         "the pod itself",
		`pymysql.err.DataError: (1366, "Incorrect string value: '\xF0'")`:     "utf8mb4",
		"OSError: Could not find a suitable TLS CA certificate bundle":        "ca-certificates",
		"ZoneInfoNotFoundError: 'No time zone found with key Europe/Berlin'":  "tzdata",
		"ERROR:  canceling statement due to statement timeout":                "milliseconds",
		"ERROR 1205: Lock wait timeout exceeded":                              "holds it",
		"sqlite3.DatabaseError: database disk image is malformed":             "backup",
		"psycopg2.errors.DeadlockDetected: deadlock detected":                 "same order",
	} {
		mentions(t, newTalker(time.Hour).says(3, line), "warning: ", advice)
	}
}

func TestTheSourceInATracebackIsNotQuoted(t *testing.T) {
	found := newTalker(time.Hour).says(3, "Traceback (most recent call last):", `  File "/app/app.py", line 11, in index`,
		"    if not done: fail(", "        'The operation timed out.')", "TimeoutError: The operation timed out.")
	mentions(t, found, `3 times: "TimeoutError: The operation timed out."`)
}

func TestAWarningIsNotCalledAnError(t *testing.T) {
	mentions(t, newTalker(0).says(3, "0 [Warning] mariadbd: io_uring_queue_init() failed with EPERM: disabled"), "a warning", "!an error")
}

func TestTheNewlineOfASecretIsNamedOnlyBesideARefusedLogin(t *testing.T) {
	after := func(line, content string) []*apiv1.Finding {
		k := newTalker(time.Hour)
		k.Setup.Mounts = []pod.Mount{{Path: "/app", Type: pod.MountValues}, {Path: "/run/secrets", Type: pod.MountValues, Secret: true}}
		k.OpenedFiles = func(pod.Mount) map[string]string { return map[string]string{"token": content} }
		return k.says(3, line)
	}

	mentions(t, after("401 Client Error", "k8f3jq\n"), `"/run/secrets/token" ends in a newline`, "!k8f3jq", "!/app")
	mentions(t, after("401 Client Error", "k8f3jq"), "!newline")
	mentions(t, after("401 Client Error", "two\nlines\n"), "!newline")
	mentions(t, after("connection refused", "k8f3jq\n"), "!newline")
}

func TestAFewConnectionsAreNoLeak(t *testing.T) {
	for count, want := range map[int]string{1: "!leaks", 6: "!leaks", 97: "leaks"} {
		mentions(t, Established(twoPods(""), "m1", podSockets{clients: map[netip.Addr]int{otherPod.Addr(): count}}.of), want)
	}
}
