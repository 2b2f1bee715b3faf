//go:build system

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// deploy creates a deployment of three pods that say "old", and gives it a new revision, with other
// arguments, that runs in none of them yet.
func (c *cluster) deploy(t *testing.T, name, args string) {
	t.Helper()
	spec := func(greeting, args string) string {
		return fmt.Sprintf("kind: Deployment\nname: %s\nspec:\n  replicas: 3\n  containers: {app: {image: %q, args: %s, ports: {http: 8080}, env: {GREETING: %s}, probes: {readiness: {http: \":8080/ready\", period: 300ms, failures: 2}}}}\n  stop: {grace: 2s}\n  grace: 2s\n",
			name, helloImage, args, greeting)
	}
	c.apply(t, 1, "alice", spec("old", serve))
	c.must(t, 1, "roll", name, "0%")
	c.apply(t, 1, "alice", spec("new", args))
}

// greetings returns the first three letters of the greeting of each pod of a deployment, or blanks for a pod that does not answer.
func (c *cluster) greetings(t *testing.T, s seen) (out string) {
	t.Helper()
	for i := range 3 {
		pod := s.status(fmt.Sprintf("slots.%d.pod", i))
		out += fmt.Sprintf("%-3.3s ", c.ask(t, 2, "", "exec", pod, "--", "/bin/hello", "--get", "http://[::1]:8080/").out)
	}
	return out
}

// A deployment rolls to a percentage and stays there. Its pods change in place. An abort at any stage restores
// the previous revision.
func TestDeploymentRollsAndAborts(t *testing.T) {
	c := share(t)
	const key = "deployment/roll"
	c.remove(t, key)
	c.deploy(t, "roll", serve)
	first := c.awaitReady(t, 1, key)
	if got := c.greetings(t, first); got != "old old old " {
		t.Fatalf("at 0%% the pods say %s", got)
	}
	machine := func(i int) string {
		return c.current(t, 1, c.current(t, 1, key).status(fmt.Sprintf("slots.%d.pod", i))).status("machine")
	}
	home := machine(0)
	// The deployment's name leads to its pods, and each pod has one, too.
	pod := first.status("slots.2.pod")
	for _, host := range []string{"roll", "roll-1.roll", "roll." + c.namespace + ".svc.cluster"} {
		until(t, "an answer from "+host, func() bool {
			answer := c.ask(t, 1, "", "exec", pod, "--", "/bin/hello", "--get", "http://"+host+":8080/")
			return strings.HasPrefix(answer.out, "old")
		})
	}
	for percent, want := range []struct{ percent, says string }{{"40%", "new old old "}, {"70%", "new new old "}, {"100%", "new new new "}} {
		c.must(t, percent%machines+1, "roll", "roll", want.percent)
		c.awaitGreetings(t, key, want.says)
		c.must(t, 2, "roll", "roll", "abort")
		c.awaitGreetings(t, key, "old old old ")
	}
	// A roll and its abort, even while pods are changing, make no new revision.
	before := c.current(t, 1, key).GetObject().GetRev()
	c.must(t, 1, "roll", "roll", "100%")
	c.must(t, 1, "roll", "roll", "abort")
	c.awaitGreetings(t, key, "old old old ")
	if now := c.current(t, 1, key).GetObject().GetRev(); now != before {
		t.Errorf("after a roll and its abort the deployment is at revision %s, and was at %s", now, before)
	}
	if now := machine(0); now != home {
		t.Errorf("the first pod went from %s to %s: a roll changes pods in place", home, now)
	}
	says(t, c.must(t, 3, "history", key), "abort the roll", "roll to 40%") // latest first
}

func (c *cluster) awaitGreetings(t *testing.T, key, want string) {
	t.Helper()
	until(t, "pods that say "+want, func() bool { return c.current(t, 1, key).ready() && c.greetings(t, c.current(t, 1, key)) == want })
}

// A revision that never becomes ready stops the roll while all pods keep serving. `peer why` names the
// pod's own fault. If the deployment is deleted, its pods are deleted, too.
func TestBrokenRollStopsAndIsExplained(t *testing.T) {
	c := share(t)
	const key = "deployment/broken"
	c.remove(t, key)
	c.deploy(t, "broken", `[--listen, "[::]:8080", --fail-ready]`)
	c.awaitReady(t, 1, key)
	c.must(t, 1, "roll", key, "100%")
	answer := c.awaitText(t, 3, key, whyOnly(`^blocked: deployment/broken: .*; pod/broken-[0-9a-f]+-3: ready: the readiness probe of container app .* fails: the answer is 503`))
	says(t, answer, "to do: ", "pods", "ready")
	s := c.current(t, 1, key)
	if got := c.greetings(t, s); got != "old old old " {
		t.Errorf("the pods say %s while the roll is stuck", got)
	}
	pod := s.status("slots.0.pod")
	refuses(t, c.ask(t, 1, "", "delete", pod), "belongs to "+key, "peer edit "+key)
	c.must(t, 2, "roll", key, "abort")
	c.awaitReady(t, 1, key)
	c.must(t, 2, "delete", key)
	c.awaitGone(t, 1, key)
	c.awaitGone(t, 1, pod)
}
