//go:build system

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	collector "go.opentelemetry.io/proto/otlp/collector/logs/v1"
	"google.golang.org/protobuf/proto"
)

// talkers returns a deployment whose pods print numbered lines.
func talkers(name, more string) string {
	return fmt.Sprintf(`{kind: Deployment, name: %s, namespace: talk, spec: {%s, labels: {says: %[1]s},
  containers: {app: {image: %[3]q, args: [--listen=, --lines-per-second=20]}}}}`, name, more, helloImage)
}

// podsIn returns the pods that have lines in merged output, sorted.
func podsIn(output string) (pods []string) {
	for line := range strings.Lines(output) {
		pod, _, _ := strings.Cut(line, " | ")
		pods = append(pods, pod)
	}
	slices.Sort(pods)
	return slices.Compact(pods)
}

// checkLogsEndAtATime asks each machine for the last line of a pod up to the time of its third, alone and in a merged stream.
func (c *cluster) checkLogsEndAtATime(t *testing.T, pod string) {
	t.Helper()
	third := c.must(t, 1, "logs", "pod/talk/"+pod, "--grep", "line 3$", "-o", "json")
	var line struct{ Time string }
	check(t, json.Unmarshal([]byte(third), &line))

	var want string // --until includes its whole millisecond, and a stalled program prints several lines in one
	millisecond := line.Time[:len("2006-01-02T15:04:05.000")]
	until(t, "the pod has a later line", func() bool {
		all := c.must(t, 1, "logs", "pod/talk/"+pod, "-o", "json")
		for printed := range strings.Lines(all) {
			if strings.Contains(printed, millisecond) {
				want = printed
			}
		}
		return !strings.HasSuffix(all, want)
	})

	for n := 1; n <= machines; n++ {
		for _, all := range []string{"--all=false", "--all"} {
			if got := c.must(t, n, "logs", "pod/talk/"+pod, all, "--until", line.Time, "--tail", "1", "-o", "json"); got != want {
				t.Errorf("with %s at m%d, the last line is %s, want %s", all, n, got, want)
			}
		}
	}
	refuses(t, c.ask(t, 1, "", "logs", "talk", "--until", "1h", "-f"), "leave out one")
	refuses(t, c.ask(t, 1, "", "logs", "talk", "--until", "2h", "--since", "1h"), "range is empty")
}

func TestLogsOfAllMachinesAreOneStream(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/talk/each", "deployment/talk/late")
	c.whole(t)
	c.apply(t, 1, "alice", talkers("each", "perMachine: true"))
	c.awaitReady(t, 1, "deployment/talk/each")
	until(t, "each pod has ten lines", func() bool {
		return len(podsIn(c.must(t, 2, "logs", "talk/each", "--all", "--grep", "line 10$"))) == machines
	})

	stamps := regexp.MustCompile(`\d{4}-\S+Z`).FindAllString(c.must(t, 2, "logs", "talk", "-t", "--tail", "25"), -1)
	if len(stamps) != 25 || !slices.IsSorted(stamps) {
		t.Errorf("the project's last 25 lines have the times %q", stamps)
	}
	if got := c.must(t, 2, "logs", "talk/each", "--all", "--tail", "2"); strings.Count(got, "\n") != 2*machines {
		t.Errorf("the last two lines of each pod are %q", got)
	}
	one := podsIn(c.must(t, 3, "logs", "-l", "says=each"))[0]
	for n := 1; n <= machines; n++ {
		if got := c.must(t, n, "logs", "pod/talk/"+one, "--grep", "line [1-3]$", "--tail", "2"); got != "hello: line 2\nhello: line 3\n" {
			t.Errorf("the search of one pod at m%d finds %q", n, got)
		}
	}
	c.checkLogsEndAtATime(t, one)
	refuses(t, c.ask(t, 1, "", "logs", "talk/each", "--all", "--grep", "("), "--grep", "missing closing )")
	refuses(t, c.ask(t, 1, "", "logs", "talk/each", "--all", "-c", "other"), `no container "other"; they have app`)
	refuses(t, c.ask(t, 1, "", "logs", "namespace/talk", "-l", "says=nothing"), "has these labels")

	lines := c.follow(t, 1, "namespace/talk")
	c.apply(t, 1, "alice", talkers("late", "replicas: 1"))
	awaitLine(t, lines, regexp.MustCompile(`^late-\S+ \| hello: line 1$`))

	check(t, c.lab.KillPeer(3))
	a := c.ask(t, 1, "", "logs", "talk/each", "--all", "--tail", "10")
	if a.code != 1 || len(podsIn(a.out)) != machines-1 || !strings.Contains(a.err, "the lines of m3 are missing") {
		t.Errorf("without m3: %v", a)
	}
}

func TestOneLogIsFollowedThroughRestartsOfItsPeer(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/talk/steady")
	c.whole(t)
	c.apply(t, 1, "alice", talkers("steady", "require: {node.hostname: m2}"))
	c.awaitReady(t, 1, "deployment/talk/steady")

	lines, n := c.follow(t, 1, "deployment/talk/steady"), 0
	awaitLine(t, lines, regexp.MustCompile(`^hello: line 1$`))
	for _, end := range []func(int) error{c.lab.KillPeer, c.lab.Stop} {
		check(t, end(2))
		c.laboratory(t, "start", "2")

		newest := c.awaitSaid(t, 2, "hello: line", "logs", "deployment/talk/steady", "--tail", "1").out
		for got := ""; got+"\n" != newest; n++ {
			got = <-lines
			if want := fmt.Sprintf("hello: line %d", n+2); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
}

func awaitLine(t *testing.T, lines <-chan string, want *regexp.Regexp) {
	t.Helper()
	for line := range lines {
		if want.MatchString(line) {
			return
		}
	}
	t.Fatalf("the stream has ended without %q", want)
}

func TestLogsOutliveTheirPods(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/talk/mover")
	c.whole(t)
	var both string
	for i, machine := range []string{"m2", "m3"} {
		c.apply(t, 1, "alice", talkers("mover", "require: {node.hostname: "+machine+"}"))
		until(t, "the stream has a first line from "+machine, func() bool {
			both = c.ask(t, 1, "", "logs", "talk/mover", "--all", "--grep", "line 1$").out
			return strings.Count(both, " | hello: line 1\n") == i+1
		})
	}

	c.must(t, 1, "delete", "deployment/talk/mover")
	c.awaitGone(t, 1, "deployment/talk/mover")
	check(t, c.lab.KillPeer(2))
	first := "talk/" + podsIn(both[:strings.Index(both, "\n")])[0]
	says(t, c.ask(t, 1, "", "logs", first).String(), "exit code 1", "the lines of m2 are missing")

	c.laboratory(t, "start", "2")
	until(t, "the deleted deployment has its output", func() bool {
		return c.ask(t, 1, "", "logs", "talk/mover", "--grep", "line 1$").out == both
	})

	var a answer
	until(t, "m3 reaches m2 again", func() bool {
		a = c.ask(t, 3, "", "logs", first, "--tail", "1")
		return !strings.Contains(a.err, "the lines of m2 are missing")
	})
	says(t, a.String(), "exit code 0", "hello: ", "is not running")
}

func TestLogsOfAPodThatWasReplacedInItsAbsence(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/talk/lost")
	c.whole(t)
	c.apply(t, 1, "alice", talkers("lost", "grace: 5s, require: {node.hostname: m3}"))
	first := c.awaitSaid(t, 1, "line 1", "logs", "talk/lost", "--all", "--grep", "line 1$").out

	c.laboratory(t, "kill", "3")
	c.apply(t, 1, "alice", talkers("lost", "grace: 5s, require: {node.hostname: m2}"))
	until(t, "it runs on m2", func() bool { return c.ask(t, 1, "", "logs", "talk/lost", "--all", "--tail", "1").out != "" })
	c.laboratory(t, "start", "3")
	c.must(t, 1, "delete", "deployment/talk/lost")
	c.awaitGone(t, 3, "deployment/talk/lost")

	until(t, "both pods have their output", func() bool {
		got := c.ask(t, 1, "", "logs", "talk/lost", "--all", "--grep", "line 1$").out
		return strings.HasPrefix(got, first) && strings.Count(got, "\n") >= 2
	})
}

func TestLogsAreShippedThroughAnOutageAndARestart(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/talk/shipped", "config/log-shipping", "secret/log-shipping")
	c.whole(t)

	const token = "Bearer shipping-token-9137"
	var down atomic.Bool
	var arrived sync.Map
	receiver := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got := &collector.ExportLogsServiceRequest{}
		if down.Load() || r.Header.Get("Authorization") != token || proto.Unmarshal(body, got) != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		for _, resource := range got.GetResourceLogs() {
			for _, record := range resource.GetScopeLogs()[0].GetLogRecords() {
				arrived.Store(resource.GetResource().GetAttributes()[0].GetValue().GetStringValue()+" "+record.GetBody().GetStringValue(), true)
			}
		}
	})
	for n := 1; n <= machines; n++ {
		c.serveAt(t, n, 4318, receiver)
	}
	hasAll := func(output string) bool {
		for line := range strings.Lines(output) {
			if _, ok := arrived.Load("shipped " + strings.TrimSpace(line)); !ok {
				return false
			}
		}
		return output != ""
	}

	const config = "{kind: Config, name: log-shipping, spec: {values: {otlp: %q}}}"
	says(t, c.ask(t, 1, fmt.Sprintf(config, "127.0.0.1:4317"), "plan", "-f", "-").String(), "write https://HOST:4318")
	c.setSecret(t, "log-shipping", "Authorization", token)
	c.apply(t, 1, "alice", join(fmt.Sprintf(config+"\n", "http://127.0.0.1:4318"), talkers("shipped", "require: {node.hostname: m2}")))
	until(t, "the first line has arrived", func() bool { return hasAll("hello: line 1") })

	down.Store(true)
	says(t, c.awaitSaid(t, 1, "shipping to otlp on m2", "why", "config/log-shipping").out, "503")
	check(t, c.lab.KillPeer(2))
	c.laboratory(t, "start", "2")
	written := c.must(t, 2, "logs", "talk/shipped")
	down.Store(false)
	until(t, "all lines have arrived", func() bool { return hasAll(written) })
}
