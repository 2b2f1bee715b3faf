//go:build system

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"starling.dev/starling/feature/alerts/notify"
)

// receiver is a webhook on the lab's LAN, outside of the cluster.
type receiver struct {
	url string

	mu       sync.Mutex // guards the fields below
	down     bool
	messages map[string][]notify.Message // by alert
	beats    int
}

func (c *cluster) receiver(t *testing.T) *receiver {
	t.Helper()
	o, r := c.outsider(t), &receiver{messages: map[string][]notify.Message{}}
	server := &httptest.Server{Config: &http.Server{Handler: r}}
	check(t, o.within(func() (err error) {
		server.Listener, err = net.Listen("tcp", netip.AddrPortFrom(o.address, 0).String())
		return err
	}))
	server.Start()
	t.Cleanup(server.Close)

	r.url = server.URL + "/a-path-that-stays-secret"
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()

	var m notify.Message
	switch {
	case r.down:
		w.WriteHeader(http.StatusServiceUnavailable)
	case req.Method == http.MethodGet:
		r.beats++
	case json.NewDecoder(req.Body).Decode(&m) == nil:
		r.messages[m.Alert] = append(r.messages[m.Alert], m)
	}
}

func (r *receiver) setDown(down bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down = down
}

// news returns all that an alert has sent about the problems whose IDs begin with a text.
func (r *receiver) news(alert, id string) (list []notify.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.messages[alert] {
		list = append(list, slices.DeleteFunc(slices.Clone(m.Problems), func(p notify.Problem) bool { return !strings.HasPrefix(p.ID, id) })...)
	}
	return list
}

// await waits for a state of a problem, and checks that the problem has had only the given states so far.
func (r *receiver) await(t *testing.T, alert, id string, states ...string) notify.Problem {
	t.Helper()
	var news []notify.Problem
	until(t, fmt.Sprint(alert, " says ", states, " of ", id), func() bool {
		news = r.news(alert, id)
		return len(news) > 0 && news[len(news)-1].State == states[len(states)-1]
	})
	if !slices.EqualFunc(news, states, func(p notify.Problem, state string) bool { return p.State == state }) {
		t.Fatalf("%s has sent %+v, want %v", alert, news, states)
	}
	return news[len(news)-1]
}

func alertSpec(namespace, name, more string) string {
	return fmt.Sprintf(`{kind: Alert, namespace: %s, name: %s, spec: {webhook: "${secret/hook:url}", for: 3s, endAfter: 2s, %s}}`+"\n---\n",
		namespace, name, more)
}

func withImage(namespace, name, image string) string {
	return fmt.Sprintf("{kind: Deployment, namespace: %s, name: %s, spec: {replicas: 2, containers: {app: {image: %q}}}}\n---\n",
		namespace, name, image)
}

const noSuchImage = "localhost/no-such-image:1"

func TestAnAlertFiresOnceAndEndsAlthoughItsSenderDies(t *testing.T) {
	c := need(t)
	c.remove(t, "alert/ops", "secret/hook", "deployment/alarming")
	c.whole(t)
	r := c.receiver(t)
	c.setSecret(t, "hook", "url", r.url)
	c.apply(t, 1, "alice", alertSpec("default", "ops", `only: [deployment/alarming, MachineSilent], heartbeat: "${secret/hook:url}"`))
	says(t, c.must(t, 2, "alert", "test", "ops"), "has accepted it")

	// The problem is on a machine that stays, so that its end can be seen.
	sender := c.current(t, 1, "alert/ops").status("sender")
	at := other(sender)
	pinned := func(image string) string {
		return strings.Replace(withImage("default", "alarming", image), "replicas", fmt.Sprintf("require: {node.hostname: m%d}, replicas", at), 1)
	}
	c.apply(t, at, "alice", pinned(noSuchImage))
	const id = "deployment/alarming:ImageNotFound"
	p := r.await(t, "alert/ops", id, notify.Firing)
	if !strings.Contains(p.Cause, noSuchImage) || p.Remedy == "" || len(p.Affected) != 2 {
		t.Errorf("the message has %+v", p)
	}
	c.await(t, at, "alert/ops", "delivered", func(s seen) bool { return s.number("firing") == 1 && s.number("waiting") == 0 })
	says(t, c.must(t, at, "why", "alert/ops"), "firing: "+id, "its last message was sent")

	c.laboratory(t, "kill", sender[1:])
	silent := "machine/" + sender + ":MachineSilent"
	r.await(t, "alert/ops", silent, notify.Firing)
	c.apply(t, at, "alice", pinned(helloImage))
	r.await(t, "alert/ops", "deployment/alarming", notify.Firing, notify.Resolved)

	c.laboratory(t, "start", sender[1:])
	r.await(t, "alert/ops", silent, notify.Firing, notify.Resolved)
	says(t, c.must(t, at, "events", "machine/"+sender, "--loop", "membership"), sender+" fell silent", sender+" came back after")

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.beats < 2 {
		t.Errorf("two senders made %d heartbeats", r.beats)
	}
}

func TestAnAlertKeepsToItsNamespaceAndItsSilencesAndWaitsForItsReceiver(t *testing.T) {
	c := need(t)
	const team = "alert/alarm/team"
	c.remove(t, team, "secret/alarm/hook", "deployment/alarm/loud", "deployment/alarm/quiet", "deployment/foreign")
	r := c.receiver(t)
	spec := alertSpec("alarm", "team", "only: [deployment]")
	c.apply(t, 1, "alice", spec)
	c.awaitSaid(t, 1, "needs the value url of secret/alarm/hook", "why", team)
	c.setSecret(t, "secret/alarm/hook", "url", r.url)

	c.must(t, 1, "--author", "bob", "alert", "silence", team, "deployment/quiet", "--for", "2h", "-m", "known")
	c.apply(t, 1, "alice", spec)
	r.setDown(true)
	refuses(t, c.ask(t, 1, "", "alert", "test", team), "has failed", "503")

	c.apply(t, 1, "alice", withImage("default", "foreign", noSuchImage)+withImage("alarm", "quiet", noSuchImage)+
		withImage("alarm", "loud", noSuchImage))
	c.awaitSaid(t, 2, "has delivered no message", "why", team)
	c.must(t, 1, "delete", "deployment/alarm/loud")
	c.await(t, 1, team, "waiting with an end", func(s seen) bool {
		return s.number("firing") == 0 && s.number("silenced") == 1 && s.number("waiting") == 1
	})

	r.setDown(false)
	c.must(t, 1, "alert", "test", team)
	if p := r.await(t, team, "deployment/alarm/loud", notify.Resolved); !p.Missed {
		t.Errorf("the message has %+v", p)
	}
	says(t, c.awaitSaid(t, 3, "converged: "+team, "why", team).out,
		"silenced: deployment/alarm/quiet:ImageNotFound", "user:bob silenced deployment/quiet until", "known")

	c.must(t, 1, "alert", "unsilence", team)
	r.await(t, team, "deployment/alarm/quiet", notify.Firing)
	if foreign := r.news(team, "deployment/foreign"); len(foreign) > 0 {
		t.Errorf("an alert of another namespace has sent %+v", foreign)
	}
}

func TestASingleMachineTellsOfItsFullDisk(t *testing.T) {
	c := need(t)
	g, r := c.guestOnTmpfs(t), c.receiver(t)
	g.start(t, "up", "--cluster=solo")
	r.setDown(true) // until no step can run
	if a := c.program(t, r.url, "--socket", g.socket, "secret", "set", "hook", "url"); a.code != 0 {
		t.Fatal(a)
	}
	if a := c.program(t, alertSpec("default", "ops", "only: [DiskFull]"), "--socket", g.socket, "apply", "-f", "-"); a.code != 0 {
		t.Fatal(a)
	}

	fill(t, filepath.Join(g.data, "ballast"))
	c.writeUntilRefused(t, g.socket)
	r.setDown(false)
	until(t, "the receiver learns of the disk", func() bool { return len(r.news("alert/ops", "machine/"+g.name+":DiskFull")) > 0 })
}
