//go:build system

package e2e

import (
	"errors"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/sim/lab"
)

// The rate of traffic. A server that gets too little processor time for the full rate would fall ever further behind,
// until all requests time out. So the rate drops while many requests wait, but never below maxWaiting a second:
// requests that hang don't hold back the next ones.
const (
	perSecond  = 500
	maxWaiting = 50
)

// traffic sends requests for a URL at a steady rate, also while earlier ones have no answer yet.
type traffic struct {
	name    string
	ticker  *time.Ticker
	waiting chan struct{} // holds a token for each request of the last second that has no answer
	stop    chan struct{}
	done    sync.WaitGroup
	excused time.Time // requests that were sent before it may fail

	mu      sync.Mutex // guards the fields below
	asked   int
	slowest time.Duration
	failed  []failure
}

// failure is a request that failed, by the time when it was sent.
type failure struct {
	at  time.Time
	err error
}

func startTraffic(name string, client *http.Client, url string) *traffic {
	client = &http.Client{Transport: client.Transport, Timeout: max(client.Timeout, 2*busy)} // other labs need the cores, too
	f := &traffic{
		name: name, ticker: time.NewTicker(time.Second / perSecond),
		waiting: make(chan struct{}, maxWaiting), stop: make(chan struct{}),
	}
	f.done.Go(func() {
		for {
			select {
			case <-f.stop:
				return
			case <-f.ticker.C:
				f.waiting <- struct{}{}
				f.done.Go(func() { f.send(client, url) })
			}
		}
	})
	return f
}

// send makes one request, records its result, and frees its token.
func (f *traffic) send(client *http.Client, url string) {
	release := sync.OnceFunc(func() { <-f.waiting })
	defer release()
	defer time.AfterFunc(time.Second, release).Stop()

	at := time.Now()
	_, err := get(client, url)

	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked++
	f.slowest = max(f.slowest, time.Since(at))
	if err != nil {
		f.failed = append(f.failed, failure{at, err})
	}
}

// continues waits until the traffic has had a number of further answers.
func (f *traffic) continues(t *testing.T, requests int) {
	t.Helper()
	asked := func() int {
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.asked
	}
	before := asked()
	until(t, f.name+" continues", func() bool { return asked() > before+requests })
}

// excuse allows the requests that were sent so far to fail.
func (f *traffic) excuse() { f.excused = time.Now() }

// end stops the traffic. Only excused requests may have failed.
func (f *traffic) end(t *testing.T) {
	t.Helper()
	close(f.stop)
	f.done.Wait()
	f.ticker.Stop()
	t.Logf("%s: %d requests, of which %d failed; the slowest took %v", f.name, f.asked, len(f.failed), f.slowest)
	bad := slices.DeleteFunc(f.failed, func(one failure) bool { return one.at.Before(f.excused) })
	if len(bad) > 0 {
		end := bad[len(bad)-1]
		t.Errorf("%s: %d requests failed from %s to %s, the last one with: %v", f.name, len(bad), bad[0].at.Format(clock), end.at.Format(clock), end.err)
	}
}

// busy is how long a busy computer may take to find a machine silent. Usually it takes 1 to 3 seconds.
const busy = 10 * time.Second

const clock = "15:04:05.000"

// target is where traffic goes.
type target struct {
	client *http.Client
	url    string
}

// serveWeb starts three pods, a service and a site. web1 stays on m1 and web3 on m3; web2 may move.
func (c *cluster) serveWeb(t *testing.T) (web2 string, targets map[string]target) {
	t.Helper()
	l := c.lan(t)
	if err := l.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	site := "kind: Site\nname: shop\nspec:\n  hosts: [shop.example.com]\n  to: web:http\n"
	web2 = strings.Replace(web("web2"), "  onLoss: wait\n", "", 1)
	c.remove(t, "pod/web1", "pod/web2", "pod/web3", "pod/client", "service/web", "site/shop")
	for n := 1; n <= machines; n++ {
		c.must(t, 1, "machine", "label", lab.Name(n), "at="+lab.Name(n))
		t.Cleanup(func() { c.must(t, 1, "machine", "label", lab.Name(n), "at-") })
	}
	c.apply(t, 1, "alice", join(web("web1")+"  require: {at: m1}\n", web2, web("web3")+"  require: {at: m3}\n",
		podSpec{name: "client", args: serve, require: "at: m1"}.String(), service("web", "  address: true\n"), site))
	for _, name := range []string{"web1", "web2", "web3"} {
		c.awaitReady(t, 1, name)
	}
	outside := clientAt(func(f func() error) error { return l.Within(guestNumber, f) }, netip.AddrPortFrom(c.lab.Address(1), 80))
	return web2, map[string]target{
		"service": {c.awaitReady(t, 1, "client").client(), "http://[" + c.awaitService(t, 1, "web") + "]/"},
		"site":    {outside, "http://shop.example.com/"},
	}
}

// Requests to a service and a site succeed while a machine is drained and while containerd is dead. After a power cut
// they fail only until the machine is found silent and its pod is replaced: not afterwards, nor when it boots again.
func TestTrafficContinues(t *testing.T) {
	takeCores(t)
	c := need(t)
	web2, targets := c.serveWeb(t)
	c.whole(t)
	var all []*traffic
	continues := func(requests int) {
		for _, f := range all {
			f.continues(t, requests)
		}
	}
	during := func(what string, do func()) {
		all = nil
		for name, to := range targets {
			until(t, "the "+name+" answers", func() bool {
				_, err := get(to.client, to.url)
				return err == nil
			})
			all = append(all, startTraffic(name+" during "+what, to.client, to.url))
		}
		do()
		for _, f := range all {
			f.end(t)
		}
		if t.Failed() {
			t.Fatalf("%v; %v", c.ask(t, 1, "", "events", "web2"), c.ask(t, 1, "", "events", "web3"))
		}
	}

	home := c.current(t, 1, "web2").status("machine")
	during("a drain", func() {
		c.must(t, 1, "machine", "drain", home)
		c.await(t, 1, "web2", "elsewhere", func(s seen) bool { return s.ready() && s.status("machine") != home })
		c.must(t, 1, "machine", "resume", home)
		continues(500)
	})
	during("containerd's death", func() {
		c.killContainerd(t)
		continues(2000)
		c.laboratory(t, "up") // starts it again
		continues(500)
	})
	c.apply(t, 1, "alice", web2+"  require: {at: m3}\n")
	c.await(t, 1, "web2", "on m3", func(s seen) bool { return s.ready() && s.status("machine") == "m3" })
	c.apply(t, 1, "alice", web2) // it stays there, and may run anywhere
	during("a power cut", func() {
		c.laboratory(t, "kill", "3")
		c.awaitPhase(t, 1, "m3", "silent")
		c.awaitPhase(t, 2, "m3", "silent")
		continues(100) // the network follows the verdict
		for _, f := range all {
			f.excuse()
		}
		c.await(t, 1, "web2", "on another machine", func(s seen) bool { return s.ready() && s.status("machine") != "m3" })
		continues(500)
		c.laboratory(t, "start", "3")
		before := c.current(t, 1, "web3").number("containers.app.pid")
		c.await(t, 1, "web3", "back", func(s seen) bool { return s.ready() && s.number("containers.app.pid") != before })
		continues(500)
	})
}

// killContainerd kills the lab's own containerd, if it has one.
func (c *cluster) killContainerd(t *testing.T) {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(lab.DataDir, labName, "containerd/containerd.pid"))
	if errors.Is(err, os.ErrNotExist) {
		t.Log("the lab uses the system's containerd, so this phase runs without a fault")
		return
	}
	pid, failed := strconv.Atoi(string(raw))
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}
