package checks

import (
	"fmt"
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
)

// talker is a container with a log.
type talker struct {
	*box
	check Output
	times []time.Time
	lines []string
}

func newTalker(age time.Duration) *talker {
	k := &talker{box: newBox(age)}
	k.check.Now = func() time.Time { return k.now }
	k.Mask = func(line string) (string, bool) { return strings.ReplaceAll(line, "hunter22", "***"), true }
	k.Output = func(after LogMark, each func(time.Time, string)) LogMark {
		for i := int(after.Offset); i < len(k.lines); i++ {
			each(k.times[i], k.lines[i])
		}
		return LogMark{Offset: int64(len(k.lines))}
	}
	return k
}

// says writes lines several times, a second apart, and checks the output.
func (k *talker) says(times int, lines ...string) []*apiv1.Finding {
	for range times {
		k.pass(time.Second)
		for _, line := range lines {
			k.times, k.lines = append(k.times, k.now), append(k.lines, line)
		}
	}
	return k.check.Check([]Container{k.Container})
}

func TestRepeatedErrorIsReportedUntilItStops(t *testing.T) {
	const (
		line = "sh: can't create /data/x: Read-only file system"
		rest = ` an error, at least 3 times: "` + line + `". ` +
			"Remove spec.containers.app.mounts.data.readonly with `peer edit deployment/web`, or let the program write elsewhere."
	)
	k := newTalker(time.Hour)
	k.Setup.Mounts = []pod.Mount{{Field: "spec.containers.app.mounts.data", Path: "/data", ReadOnly: true}}
	reads(t, k.says(2, line))
	reads(t, k.says(1, line), "warning: pod/web-0: container app keeps reporting"+rest)

	k.pass(2 * time.Minute)
	reads(t, k.says(0), "notice: pod/web-0: container app has lately reported"+rest)
	k.pass(3 * time.Minute)
	reads(t, k.says(0))
	reads(t, k.says(1, line))
}

func TestLinesAreClassified(t *testing.T) {
	for line, want := range map[string]string{
		"http: Accept error: accept tcp [::]:8080: accept4: too many open files; retrying in 1s": "warning files",
		"wget: server returned error: HTTP/1.1 401 Unauthorized":                                 "warning credentials",
		"ResponseError: OOM command not allowed when used memory > 'maxmemory'.":                 "warning maxmemory",
		"[WARNING] Worker with pid 173 was terminated due to signal 7":                           "warning bus",
		"[alert] 1#1: worker process 29 exited on signal 11":                                     "warning crash",
		"[WARNING] Worker with pid 173 was terminated due to signal 15":                          "",
		"Modbus Error: Connection refused":                                                       "warning refused",
		`    raise TimeoutError("Timeout connecting to server")`:                                 "",
		"[77] FATAL:  sorry, too many clients already":                                           "warning connections",
		`{"level":"warn","err":"dial tcp: lookup db: no such host"}`:                             "warning name",
		"Error: connect ECONNREFUSED 127.0.0.1:5432":                                             "warning refused",
		"x509: certificate signed by unknown authority":                                          "warning certificate",
		"git@example.com: Permission denied (publickey).":                                        "warning credentials",
		`level=info msg="retrying" err="connection refused"`:                                     "notice refused",
		"http: TLS handshake error from [::1]:4000: i/o timeout":                                 "notice timeout",
		"LOG:  could not receive data from client: Connection timed out":                         "notice timeout",
		"\x1b[31mERROR\x1b[0m order failed":                                                      "notice ",
		`time=now level=error msg=failed`:                                                        "notice ",
		`{"severity": "ERROR"}`:                                                                  "notice ",
		"2026/01/01 [error] 7#7: upstream sent too big header":                                   "notice ",
		"panic: nil map":                                                              "notice ",
		"java.lang.NullPointerException: order":                                       "notice ",
		"wget: server returned error: HTTP/1.1 404 Not Found":                         "notice ",
		`INFO: [::1]:4000 - "GET /admin HTTP/1.1" 401 Unauthorized`:                   "",
		`::1 - - [01/Jan/2026] "GET /ERROR HTTP/1.1" 200 5 "-" "too many open files"`: "",
		`level=info msg="ERROR count is 0"`:                                           "",
		`{"msg":"done","error":null,"errors":0}`:                                      "",
		"WARN slow query, using the default":                                          "",
	} {
		got := ""
		for _, f := range newTalker(time.Hour).says(3, line) {
			got += f.GetSeverity() + " " + f.GetFigures()["cause"]
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestStartOfHealthyServersRaisesNothing(t *testing.T) {
	const output = `10-listen-on-ipv6-by-default.sh: info: can not modify /etc/nginx/conf.d/default.conf (read-only file system?)
2026/01/01 00:00:00 [notice] 1#1: getrlimit(RLIMIT_NOFILE): 1024:524288
2026/01/01 00:00:00 [notice] 1#1: start worker processes
chmod: /var/run/postgresql: Operation not permitted
initdb: warning: enabling "trust" authentication for local connections
selecting default max_connections ... 100
2026-01-01 00:00:00.000 UTC [1] LOG:  database system is ready to accept connections
2026-01-01 00:00:00.000 UTC [9] FATAL:  the database system is starting up
1:C 01 Jan 2026 00:00:00.000 # WARNING Memory overcommit must be enabled! Without it, a background save or replication may fail
1:M 01 Jan 2026 00:00:00.000 # Server can't set maximum open files to 10032 because of OS error: Operation not permitted.
1:M 01 Jan 2026 00:00:00.000 * Ready to accept connections tcp`
	reads(t, newTalker(0).says(1, strings.Split(output, "\n")...))
}

func TestWaitingForAServerAtTheStartIsANotice(t *testing.T) {
	k := newTalker(0)
	for _, want := range []string{"notice", "warning"} {
		if found := k.says(20, "connection refused"); len(found) != 1 || found[0].GetSeverity() != want {
			t.Errorf("got %v, want a %s", found, want)
		}
	}
}

func TestTracebackIsQuotedByItsLastLine(t *testing.T) {
	reads(t, newTalker(time.Hour).says(12, "Traceback (most recent call last):", `  File "app.py", line 3`, "KeyError: 'hunter22'"),
		`notice: pod/web-0: container app keeps reporting an error, at least 10 times: "KeyError: '***'". `+
			"Read its output with `peer logs pod/web-0 -c app`.")
}

func TestAnExceptionIsKnownByItsModule(t *testing.T) {
	const last = "psycopg2.errors.UndefinedColumn: column note does not exist"
	if got := LastError([]string{"Traceback (most recent call last):", `  File "app.py", line 3`, last}); got != last {
		t.Errorf("the last error is %q", got)
	}
}

func TestLineIsWithheldWithoutAMask(t *testing.T) {
	k := newTalker(time.Hour)
	k.Mask = func(string) (string, bool) { return "", false }
	found := k.says(3, "open /hunter22: permission denied")
	if got := fmt.Sprint(found); strings.Contains(got, "hunter22") || !strings.Contains(got, "permission denied") {
		t.Errorf("got %s", got)
	}
}

func TestSentenceStaysWhileTheSameLineRepeats(t *testing.T) {
	k := newTalker(time.Hour)
	first := k.says(30, "10:00 ERROR job 17 failed")[0]
	if next := k.says(30, "10:01 ERROR job 18 failed")[0]; next.GetRule() != first.GetRule() || next.GetFigures()["count"] != "60" {
		t.Errorf("got %v after %v", next, first)
	}
}

func TestManyDifferentErrorsDoNotDisplaceASymptom(t *testing.T) {
	k := newTalker(time.Hour)
	k.says(3, "no space left on device")
	for i := range 2 * maxSeries {
		k.lines, k.times = append(k.lines, "ERROR "+strings.Repeat("x", i+1)), append(k.times, k.now)
	}
	if found := k.says(0); len(found) != 1 || len(k.check.logs[k.ID].series) > maxSeries {
		t.Errorf("got %v of %d series", found, len(k.check.logs[k.ID].series))
	}
}

func TestRemedyNamesTheFieldThatCausesTheError(t *testing.T) {
	for line, want := range map[string]string{
		"/app/run: can't create /tmp/up: Read-only file system":   "remove spec.containers.app.security.readonly",
		"open /etc/app/x: read-only file system":                  "or change mounts.conf with",
		"write x: read-only file system":                          "because of spec.containers.app.security.readonly and mounts.conf",
		"open /data/x: read-only file system":                     "errors of the disk",
		"write /data/up/x: no space left on device":               "raise mounts.up.tmpfs",
		"write /data/upper: no space left on device":              "the volume of mounts.data",
		"open /host/x: no space left on device":                   `"/srv" on the pod's machine is out of space or of inodes`,
		"could not resize shared memory: No space left on device": "tmpfs with the path /dev/shm",
		"dial tcp 127.0.0.1:5432: connection refused":             "localhost is the pod itself",
		"ERROR:  permission denied for table orders":              "with GRANT",
		"password authentication failed":                          "DB_PASSWORD has the value pw of secret/db",
	} {
		k := newTalker(time.Hour)
		k.Setup = pod.Setup{
			ReadOnlyRoot: true, Env: map[string]pod.Variable{"DB_PASSWORD": {Sources: []string{"the value pw of secret/db"}}},
			Mounts: []pod.Mount{
				{Field: "mounts.conf", Path: "/etc/app", Type: pod.MountValues}, {Field: "mounts.data", Path: "/data"},
				{Field: "mounts.up", Path: "/data/up", Type: pod.MountTmpfs},
				{Field: "mounts.host", Path: "/host", Type: pod.MountMachine, Source: "/srv"},
			},
		}
		if got := observe.Decode(k.says(3, line)[0]).Remedy.Text; !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q in it", line, got, want)
		}
	}
}

func TestEachTextOfTheTableLeadsToItsOwnRemedy(t *testing.T) {
	for _, s := range symptoms {
		for _, text := range s.texts {
			found := newTalker(time.Hour).says(3, text)
			if len(found) != 1 || found[0].GetFigures()["cause"] != s.name || strings.ContainsAny(found[0].GetRemedy(), "%{") {
				t.Errorf("%q: got %v", text, found)
			}
		}
	}
}

func TestVisitorsOfNginxCauseNoFindings(t *testing.T) {
	line := func(path, failure string) string {
		return fmt.Sprintf(`2026/01/02 03:04:05 [error] 7#7: *1 open() "/www%s" failed (%s), client: ::1, server: _, `+
			`request: "GET %[1]s?token=abc HTTP/1.1", host: "shop.test"`, path, failure)
	}
	for _, path := range []string{"/favicon.ico", "/out of memory", "/(12: cannot allocate memory), client: "} {
		reads(t, newTalker(time.Hour).says(5, line(path, "2: No such file or directory")))
	}

	found := newTalker(time.Hour).says(5, line("/out of memory", "13: Permission denied"))
	if len(found) != 1 || found[0].Figures["cause"] != "permission" || strings.Contains(found[0].Rule, "abc") {
		t.Errorf("got %v", found)
	}
}

func TestErrorsOfSimilarRatesKeepTheirPlaces(t *testing.T) {
	k := newTalker(time.Hour)
	k.says(10, "ERROR cart is empty", "ERROR order is late")
	before := k.says(1, "ERROR cart is empty")
	if after := k.says(5, "ERROR order is late"); after[0].Rule != before[0].Rule {
		t.Errorf("%q became %q", before[0].Rule, after[0].Rule)
	}
}

func TestLastError(t *testing.T) {
	const failure = "pg_dump: error: connection to server failed: Connection refused"
	if got := LastError([]string{"ERROR an earlier one", failure, "WARN retry after connection refused", "done"}); got != failure {
		t.Errorf("got %q", got)
	}
	if got := LastError([]string{"0 errors", "done"}); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestProhibitedPacketsGetNoAdviceAboutFiles(t *testing.T) {
	for line, want := range map[string]string{
		"nslookup: read: Permission denied":                   "a firewall prohibits",
		"dial unix /run/app.sock: connect: permission denied": "the mode of the file",
		"open: Permission denied":                             "the mode of the file",
		"dial tcp [fd00::1]:5432: connect: permission denied": "a firewall prohibits",
	} {
		if found := newTalker(time.Hour).says(repeated, line); len(found) != 1 || !strings.Contains(found[0].GetRemedy(), want) {
			t.Errorf("%s: got %v", line, found)
		}
	}
}

func TestOneGraveLineCountsAfterTheStart(t *testing.T) {
	const line = `[emerg] 1#1: unknown directive retrun in /conf/nginx.conf:5`
	reads(t, newTalker(0).says(1, line))
	reads(t, newTalker(time.Hour).says(1, "ERROR once", "[9] FATAL:  terminating connection due to administrator command"))

	k := newTalker(time.Hour)
	k.Setup.Mounts = []pod.Mount{{Field: "mounts.conf", Path: "/conf", Type: pod.MountValues}}
	reads(t, k.says(1, line), `notice: pod/web-0: container app runs on, but has reported an error: "`+line+`". `+
		"The line names a file of mounts.conf. A program that rejects a changed file keeps its old settings, and fails at its next start. "+
		"Correct the file, or undo its change with `peer rollback`.")
}

func TestSilentJobIsQuoted(t *testing.T) {
	k := newTalker(time.Hour)
	reads(t, k.says(1, "waiting for the lock of hunter22"))
	k.pass(longSilence)
	reads(t, k.says(0))

	k.Job = true
	if found := k.says(0); len(found) != 1 || !strings.HasSuffix(found[0].GetRule(), `its last line was "waiting for the lock of ***"`) {
		t.Errorf("got %v", found)
	}
	reads(t, k.says(1, "got it"))
}

func TestFatalLineAtTheStartCountsIfNothingFollows(t *testing.T) {
	k := newTalker(0)
	reads(t, k.says(1, "FATAL: lost the broker"))
	k.pass(remoteStart)
	if found := k.says(0); len(found) != 1 || !strings.Contains(found[0].GetRule(), "lost the broker") {
		t.Errorf("got %v", found)
	}
	reads(t, k.says(1, "connected"))
}

func TestSlowInitContainerIsQuoted(t *testing.T) {
	k := newTalker(0)
	k.Init = true
	reads(t, k.says(30, "waiting for db"))
	if found := k.says(30, "waiting for db"); len(found) != 1 || !strings.HasSuffix(found[0].GetRule(), `was "waiting for db"`) {
		t.Errorf("got %v", found)
	}
}

func TestFailedLookupsNameThePodsOwnNameServers(t *testing.T) {
	k := newTalker(time.Hour)
	k.Setup.Nameservers = []string{"192.0.2.53"}
	found := k.says(repeated, "curl: (6) Could not resolve host: api.example.com")
	if len(found) != 1 || !strings.Contains(found[0].GetRemedy(), "spec.network.nameservers (192.0.2.53)") {
		t.Errorf("got %v", found)
	}
}

func TestATracebackIsQuotedByItsException(t *testing.T) {
	const heading = "Traceback (most recent call last):"
	const request, exception = "ERROR in app: Exception on / [GET]", "ValueError: no cart"
	for _, lines := range [][]string{
		{heading, "KeyError: 'cart'", "", heading, exception},
		{request, heading, "  File app.py", exception, request, heading},
	} {
		if found := newTalker(time.Hour).says(5, lines...); len(found) != 1 || !strings.Contains(found[0].GetRule(), exception) {
			t.Errorf("of %q, it says %v", lines, found)
		}
	}
}

func TestRemediesThatDependOnTheSpec(t *testing.T) {
	url := pod.Variable{Text: "postgres://shop:@db/shop", Sources: []string{"the value pw of secret/db"}}
	for want, tt := range map[string]struct {
		line  string
		setup pod.Setup
	}{
		"DATABASE_URL has the value pw": {"password authentication failed", pod.Setup{Env: map[string]pod.Variable{"DATABASE_URL": url}}},
		"remove network from spec.host": {"Temporary failure in name resolution", pod.Setup{HostNetwork: true}},
	} {
		k := newTalker(time.Hour)
		k.Setup = tt.setup
		if got := k.says(3, tt.line)[0].GetRemedy(); !strings.Contains(got, want) {
			t.Errorf("%q: got %q", tt.line, got)
		}
	}
}

func TestQuoteOfPHPKeepsTheMessage(t *testing.T) {
	const message = "PHP Fatal error:  Uncaught mysqli_sql_exception: Table 'shop.Orders' doesn't exist in /var/www/html/index.php:1"
	line := "[Thu Dec 31 15:57:07.842593 2026] [php:error] [pid 21:tid 21] [client fd00::1:4242] " + message +
		`\nStack trace:` + strings.Repeat(`\n#0 /var/www/html/index.php(1): mysqli->query()`, 4)
	if got := quoted(newTalker(0).Container, line); got != "... "+message+"..." {
		t.Errorf("got %q", got)
	}
}

func TestLastLineAlsoQuotesWhatTheAccessLogHides(t *testing.T) {
	k := newTalker(time.Hour)
	hidden := func() string { return k.check.LastLines([]Container{k.Container})[0].GetFigures()[pod.FigureMessage] }
	const access = `::1 - - "POST /order HTTP/1.1" 200 2`

	k.says(1, "dry run: mail not sent", access)
	if got := hidden(); got != "dry run: mail not sent" {
		t.Errorf("got %q", got)
	}
	k.pass(complaintAge)
	k.says(1, access)
	if got := hidden(); got != "" {
		t.Errorf("later, got %q", got)
	}
}
