package checks

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/pod"
)

func TestAnExcerptHasTheErrorsBeforeTheLastLines(t *testing.T) {
	for output, want := range map[string]string{
		"a":                             "a",
		"ERROR at pg://u:pw@db|b|c":     "b|c",
		"a|b|c":                         "b|c",
		"ERROR no table|b|c":            "ERROR no table|b|c",
		"ERROR try 1|ERROR try 2|c":     "ERROR try 2|c",
		"ERROR at /x?t=s|a|b|FATAL end": "ERROR at /x?...|...|b|FATAL end",
		"Traceback (|KeyError: x|a|b|c": "KeyError: x|...|b|c",
	} {
		if got := strings.Join(Excerpt(strings.Split(output, "|"), 2), "|"); got != want {
			t.Errorf("%s: got %s, want %s", output, got, want)
		}
	}
}

func TestTheQuoteOfAnErrorNamesItsServer(t *testing.T) {
	const bare = "ConnectionRefusedError: [Errno 111] Connection refused"
	const long = "urllib3.exceptions.MaxRetryError: HTTPConnectionPool(host='host.docker.internal', port=11434): Max retries exceeded " +
		"with url: / (Caused by NewConnectionError('<urllib3.connection.HTTPConnection object at 0x7faab7899d10>: " +
		"Failed to establish a new connection: [Errno 111] Connection refused'))"

	for line, want := range map[string]string{
		long:                                    "host='host.docker.internal', port=11434",
		"dial db:5432: connection refused":      "db:5432",
		"main.go:42: connection refused":        bare,
		"pg://u:pw@db:5432: connection refused": bare,
	} {
		k := newTalker(time.Hour)
		k.Setup.ExtraHosts = map[string][]string{"host.docker.internal": {"machine"}}
		f := k.says(3, bare, line)[0]
		if !strings.Contains(f.GetRule(), want) || strings.Contains(f.GetRemedy(), "loopback") != (line == long) {
			t.Errorf("got %v, want %q", f, want)
		}

		k.pass(2 * requote)
		if got := k.says(1, bare)[0].GetRule(); !strings.Contains(got, want) {
			t.Errorf("in the middle of the next error: %s", got)
		}
		if got := k.says(2*chainLines, bare)[0].GetRule(); !strings.Contains(got, bare) {
			t.Errorf("after the line has stopped: %s", got)
		}
	}
}

func TestAMissingFileCountsUnlessTheVisitorNamedIt(t *testing.T) {
	for _, c := range []struct{ failure, asked, want string }{
		{`open() "/etc/nginx/.htpasswd" failed`, "/", ".htpasswd"},
		{`open() "/etc/nginx/.htpasswd" failed`, "/a?b", ".htpasswd"},
		{`connect() to unix:/run/fpm.sock failed`, "/index.php", "fpm.sock"},
		{`open() "/www/a b" failed`, "/static/a%20b?c", "!error"},
		{`open() "/auth/users.htpasswd" failed`, "/", "users.htpasswd"},
		{`open() "/run/secrets/users" failed`, "/", "secrets/users"},
		{`open() "/www/.htpasswd" failed`, "/.htpasswd/rewritten", "!error"},
		{`open() "/www/rewritten" failed`, "/text", "!error"},
		{`open() "/www/404.html" failed`, "/", "!error"},
		{`open() "/etc/nginx/html/404.html" failed`, "/text", "!error"},
		{`open() "/etc/pages/text" failed`, "/text#z", "!error"},
		{`open() "/www/a.html" failed`, "/a", "!error"},
		{`"/www/a/index.html" is not found`, "/a/", "!error"},
	} {
		line := "[error] 7#7: *1 " + c.failure + ` (2: No such file or directory), client: ::1, request: "GET ` + c.asked + ` HTTP/1.1"`
		mentions(t, newTalker(time.Hour).says(3, line), c.want, "!warning")
	}
}

func TestSourceCodeInATracebackIsNoError(t *testing.T) {
	lines := []string{"started", `  File "app.py", line 3`, `    log("connection refused")`, "a", "b"}
	if last, excerpt := LastError(lines), Excerpt(lines, 2); last != "" || len(excerpt) != 2 {
		t.Errorf("got %q and %q", last, excerpt)
	}
	reads(t, Crash(newBox(0).Container, lines))
}

func TestWhyDoesNotQuoteItsOwnRequest(t *testing.T) {
	k := newTalker(time.Hour)
	k.says(1, "started", `::1 "GET / HTTP/1.1" 404 207 "-" "starling-why"`)
	if got := k.check.LastLines([]Container{k.Container})[0].Figures["line"]; got != "started" {
		t.Errorf("got %q", got)
	}
}

func TestAnExceptionIsQuotedAlthoughOtherThreadsWriteOn(t *testing.T) {
	k := newTalker(time.Hour)
	k.says(1, "KeyError: 'price'")
	k.says(600, "heartbeat")
	mentions(t, k.check.Complaints([]Container{k.Container}), "price")
}

func TestTheWorkDirIsNotBlamedForAFileOfAServer(t *testing.T) {
	k := newTalker(time.Hour)
	k.WorkDir = "/app"
	const line = `OperationalError: server at "db", port 5432 failed: could not open file "global/a.map": No such file or directory`
	mentions(t, k.says(3, line), "a.map", "!workdir")
}

func TestAnErrorCountsAlthoughItNamesTheRequestOfWhy(t *testing.T) {
	mentions(t, newTalker(time.Hour).says(3, `level=error msg="no template" agent=starling-why`), "no template")
}

const missingSocket = `2026/12/31 08:48:01 [crit] 6#6: *1 connect() to unix:/sock/app.sock failed (2: No such file or directory) ` +
	`while connecting to upstream, client: fd6e:52cf:be33:5b20:e3e1:599:0:1, server: , request: "GET / HTTP/1.1", ` +
	`upstream: "http://unix:/sock/app.sock:/", host: "shop.test"`

func TestALongQuoteDropsTheRequestAndKeepsTheError(t *testing.T) {
	mentions(t, newTalker(time.Hour).says(3, missingSocket), "No such file or directory", "!fd6e", "!tmpfs")
	overTCP := strings.Replace(missingSocket, "//unix:/sock/app.sock:", "//[fd00::2]:8080", 1)
	mentions(t, newTalker(time.Hour).says(3, overTCP), "No such file or directory", "[fd00::2]:8080")
}

func TestTheDetailOfAnErrorIsQuotedUnlessItIsConfidential(t *testing.T) {
	for detail, want := range map[string]string{
		`User "shop" has an expired password.`: "expired password",
		`Role "hunter22" does not exist.`:      "***",
		`Failing row contains (1, ada).`:       "!detail",
		`customer ada owes 300`:                "!detail",
		`Token "abc" is invalid.`:              "!detail",
	} {
		mentions(t, newTalker(time.Hour).says(3, "[62] FATAL:  password authentication failed", "[62] DETAIL:  "+detail), want)
	}
}

func TestAnotherDetailReplacesOneThatHasStopped(t *testing.T) {
	const refused, expired = "FATAL:  password authentication failed", `DETAIL:  User "shop" has an expired password.`
	k := newTalker(time.Hour)
	k.says(3, refused, `DETAIL:  Role "shop" does not exist.`)
	mentions(t, k.says(1, refused, expired), "does not exist")
	mentions(t, k.says(20, refused, expired), "expired")
}

func TestTheEndOfATracebackIsQuotedWhateverItsClass(t *testing.T) {
	found := newTalker(time.Hour).says(3, "ERROR in app: Exception on / [GET]", "Traceback (most recent call last):",
		`  File "app.py", line 3`, "    connect()", "socket.gaierror: [Errno -5] No address", "status: done")
	mentions(t, found, "gaierror", "!Exception on")
}

func TestContainersDoNotShareATmpfs(t *testing.T) {
	k := newTalker(time.Hour)
	k.Setup.Mounts, k.Setup.OtherTmpfs = []pod.Mount{{Path: "/sock", Type: pod.MountTmpfs}}, map[string]string{"/sock": "api"}
	mentions(t, k.says(3, missingSocket), "app and api each have their own tmpfs at /sock")
	mentions(t, Crash(k.Container, []string{"cat: /sock/a: No such file or directory"}), "own tmpfs")
	reads(t, Crash(k.Container, []string{"cat: /etc/a: No such file or directory"}))
}

func TestABashScriptThatRunsWithSh(t *testing.T) {
	mentions(t, Crash(newBox(0).Container, []string{`/s/r.sh: 2: Syntax error: "(" unexpected`}), "run it with bash")
	reads(t, Crash(newBox(0).Container, []string{`/s/r.sh: 2: Syntax error: Unterminated quoted string`}))
}
