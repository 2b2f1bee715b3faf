//go:build system

package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/testimage"
)

// sleeper returns a pod on m2 that sleeps after a second. container and spec are further fields.
func sleeper(name, container, spec string) string {
	return fmt.Sprintf("{kind: Pod, name: %s, spec: {sleep: 1s, require: {node.hostname: m2}, onLoss: wait, labels: {app: %[1]s}, %s\n"+
		"  containers: {app: {image: %q, ports: {http: 8080}, %s}}}}\n", name, spec, helloImage, container)
}

// awaitAsleep waits until a pod's machine says that it sleeps, and has no process of it.
func (c *cluster) awaitAsleep(t testing.TB, pod string) {
	t.Helper()
	until(t, pod+" is asleep", func() bool {
		return strings.Contains(c.ask(t, 1, "", "why", "pod/"+pod).out, "it is asleep") && !c.hasProcesses(t, pod)
	})
}

func (c *cluster) hasProcesses(t testing.TB, pod string) bool {
	t.Helper()
	return regexp.MustCompile(`(?m)^(pod/)?` + pod + `\s`).MatchString(c.must(t, 1, "top"))
}

// starts counts the starts of a pod's program by its log.
func (c *cluster) starts(t *testing.T, pod, line string) int {
	t.Helper()
	return strings.Count(c.must(t, 1, "logs", "pod/"+pod), line)
}

// events returns the recorded results of a pod's steps.
func (c *cluster) events(t *testing.T, pod string) (list []string) {
	t.Helper()
	key := c.key(t, pod)
	request := &apiv1.EventsRequest{Key: &apiv1.Key{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}}
	stream, err := c.lab.Client(1).Events(t.Context(), request)
	check(t, err)
	defer stream.Close()
	for stream.Receive() {
		list = append(list, fmt.Sprint(stream.Msg().GetTimeMs(), " ", stream.Msg().GetStep(), " ", stream.Msg().GetPhase()))
	}
	check(t, stream.Err())
	return list
}

// getOnce sends one request from machine n on a connection of its own, and does not repeat it.
func (c *cluster) getOnce(ctx context.Context, n int, url string) (string, error) {
	dial := func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = c.lab.Within(n, func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
	answer, err := (&http.Client{Timeout: patience, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Get(url)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	return strings.TrimSpace(string(body)), err
}

func (c *cluster) answersAtOnce(t *testing.T, n int, url, want string) {
	t.Helper()
	if got, err := c.getOnce(t.Context(), n, url); got != want || err != nil {
		t.Fatalf("%s answers %q, %v; want %q", url, got, err, want)
	}
}

// onlyPod returns the name of the one pod of a deployment.
func (c *cluster) onlyPod(t *testing.T, deployment string) string {
	t.Helper()
	return regexp.MustCompile(`\b` + deployment + `-\w+-0`).FindString(c.must(t, 1, "get", "pods", "-o", "name"))
}

func urlOf(s seen) string { return "http://" + net.JoinHostPort(s.status("address"), "8080") + "/" }

func TestAHundredRequestsWakeAPodOnceAndWriteNothing(t *testing.T) {
	c := need(t)
	c.remove(t, "nap")
	probes := `probes: {startup: {tcp: 8080, period: 100ms, failures: 300},
    readiness: {http: ":8080/ready", period: 100ms, timeout: 10s, failures: 1}, liveness: {tcp: 8080, period: 100ms, failures: 50}}`
	c.apply(t, 1, "alice", sleeper("nap", probes, ""))
	url := urlOf(c.awaitReady(t, 1, "nap"))
	c.awaitAsleep(t, "nap")
	before := c.events(t, "nap")
	c.awaitSaid(t, 3, "asleep", "get", "pods")
	c.awaitSaid(t, 3, "asleep", "status")
	c.must(t, 3, "wait", "pod/nap")
	c.must(t, 3, "status", "--strict")

	var requests sync.WaitGroup
	for i := range 100 {
		requests.Go(func() {
			if got, err := c.getOnce(t.Context(), 1+i%machines, url); got != "hello from nap" {
				t.Errorf("request %d gets %q, %v", i, got, err)
			}
		})
	}
	requests.Wait()

	c.awaitAsleep(t, "nap")
	if n := c.starts(t, "nap", "hello: listening"); n != 2 {
		t.Errorf("the program has started %d times, want 2", n)
	}
	if after := c.events(t, "nap"); len(before) == 0 || !slices.Equal(before, after) {
		t.Errorf("the pod's steps have recorded %q, and before it woke %q", after, before)
	}
	if n := c.awaitReady(t, 1, "nap").number("containers.app.restarts"); n != 0 {
		t.Errorf("the pod counts %d restarts", n)
	}
}

func TestAnAppWakesItsDatabase(t *testing.T) {
	c := need(t)
	counter := filepath.Join(t.TempDir(), "counter")
	check(t, testimage.Compile(t.Context(), "../..", "./test/e2e/testdata/counter", counter))
	c.remove(t, "deployment/app", "deployment/redis", "volume/redis-0-data")
	database := strings.NewReplacer("spec: {", "spec: {sleep: 1s, ", "{tcp: 6379}", "{exec: [redis-cli, -e, dbsize], timeout: 10s}")
	c.apply(t, 1, "alice", database.Replace(redis.spec("size: 64Mi")))
	c.awaitReady(t, 1, "deployment/redis")
	redisPod := c.onlyPod(t, "redis")
	c.awaitAsleep(t, redisPod)

	c.apply(t, 1, "alice", fmt.Sprintf(`{kind: Deployment, name: app, spec: {sleep: 3s, dependsOn: [deployment/redis], containers: {app: {
  image: %q, command: [/counter], env: {REDIS: "redis:6379"}, ports: {http: 8080}, mounts: {program: {machine: %q, path: /counter}}}}}}`,
		helloImage, counter))
	url := urlOf(c.awaitReady(t, 1, "deployment/app"))

	for visit := 1; visit <= 2; visit++ {
		c.awaitAsleep(t, c.onlyPod(t, "app"))
		c.awaitAsleep(t, redisPod)
		c.answersAtOnce(t, 3, url, fmt.Sprint("visit :", visit))
	}
}

func TestAnOpenConnectionKeepsAPodAwake(t *testing.T) {
	c := share(t)
	c.remove(t, "busy")
	c.apply(t, 1, "alice", sleeper("busy", `args: [--listen, "0.0.0.0:8080"]`, ""))
	address := c.awaitReady(t, 1, "busy").status("address")
	c.awaitAsleep(t, "busy")

	var conn net.Conn
	check(t, c.lab.Within(1, func() (err error) {
		conn, err = net.DialTimeout("tcp", net.JoinHostPort(address, "8080"), patience)
		return err
	}))
	defer conn.Close()
	fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: busy\r\n\r\n")
	c.awaitSaid(t, 1, "has a connection to it open", "why", "pod/busy")
	if !c.hasProcesses(t, "busy") {
		t.Error("the pod has no process while a connection is open")
	}

	conn.Close()
	c.awaitAsleep(t, "busy")
}

func TestEveryWayToAPodWakesIt(t *testing.T) {
	c := need(t)
	c.remove(t, "caller", "four", "clat", "aliased", "service/aliased")
	only4 := `args: [--listen, "0.0.0.0:8080"], `
	c.apply(t, 1, "alice", join(
		sleeper("four", only4+"hostPorts: {http: 8471}", ""),
		sleeper("clat", only4+"hostPorts: {http: 8472}", "network: {ipv4: clat},"),
		sleeper("aliased", only4, "network: {alias: true},"),
		"{kind: Service, name: aliased, spec: {address: true, select: {app: aliased}, ports: {http: {port: 80}}}}\n",
		podSpec{name: "caller", require: "node.hostname: m1", more: "  network: {alias: true}\n"}.String(),
	))
	for _, pod := range []string{"caller", "four", "clat", "aliased"} {
		c.awaitReady(t, 1, pod)
	}

	for _, way := range []struct {
		pod, url string
		from     int
	}{
		{"four", urlOf(c.current(t, 1, "four")), 1},
		{"four", fmt.Sprintf("http://%s:8471/", c.lab.Address(2)), 1},
		{"four", fmt.Sprintf("http://[%s]:8471/", c.lab.AddressIPv6(2)), 3},
		{"four", "http://127.0.0.1:8471/", 2},
		{"clat", fmt.Sprintf("http://%s:8472/", c.lab.Address(2)), 1},
		{"aliased", fmt.Sprintf("http://[%s]/", c.awaitService(t, 1, "aliased")), 3},
	} {
		c.awaitAsleep(t, way.pod)
		c.answersAtOnce(t, way.from, way.url, "hello from "+way.pod)
	}

	c.awaitAsleep(t, "aliased")
	says(t, c.fetch(t, "caller", "http://aliased/"), "hello from aliased")
	c.awaitAsleep(t, "four")
	says(t, c.fetch(t, "four", "http://127.0.0.1:1/"), "connection refused") // the command has run
	c.awaitAsleep(t, "four")
	answer, err := get(http.DefaultClient, c.forward(t, 3, "four", "0:8080"))
	check(t, err)
	says(t, answer, "hello from four")
}

func TestARefusedConnectionWakesNothing(t *testing.T) {
	c := need(t)
	c.remove(t, "guarded", "friend", "stranger", "allow/friends")
	c.apply(t, 1, "alice", join(sleeper("guarded", "", ""),
		podSpec{name: "friend", more: "  labels: {app: friend}\n"}.String(), podSpec{name: "stranger"}.String(),
		"{kind: Allow, name: friends, spec: {from: {labels: {app: friend}}, to: {labels: {app: guarded}}}}\n"))
	c.awaitReady(t, 1, "friend")
	c.awaitReady(t, 1, "stranger")
	url := urlOf(c.awaitReady(t, 1, "guarded"))
	c.awaitAsleep(t, "guarded")

	says(t, c.fetch(t, "stranger", url), "connection refused")
	says(t, c.fetch(t, "friend", strings.Replace(url, ":8080", ":8081", 1)), "connection refused")
	c.awaitAsleep(t, "guarded")
	if n := c.starts(t, "guarded", "hello: listening"); n != 1 {
		t.Errorf("the program has started %d times, want 1", n)
	}
	says(t, c.fetch(t, "friend", url), "hello from guarded")
}
