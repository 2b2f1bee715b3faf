//go:build system

package e2e

import (
	"net/netip"
	"regexp"
	"testing"
)

// The plan gathers its facts from real machines, and one of them then dies.
func TestLossPlanComesTrue(t *testing.T) {
	const rareImage = "localhost/rare:1"
	c := need(t)
	c.bring(t, 3, rareImage)
	t.Cleanup(func() { // they may have fetched it
		c.ask(t, 1, "", "image", "rm", rareImage)
		c.ask(t, 2, "", "image", "rm", rareImage)
	})
	c.remove(t, "rare", "front", "secret/word")
	c.must(t, 1, "machine", "label", "m3", "here=yes")
	t.Cleanup(func() { c.must(t, 1, "machine", "label", "m3", "here-") })
	c.setSecret(t, "word", "key", "word-of-the-loss-5183")

	specs := func(require string) string {
		front := `{kind: Pod, name: front, spec: {grace: 2s, require: {` + require + `}, containers: {app: {image: "` + helloImage + `",
  args: ` + serve + `, env: {WORD: "${secret/word:key}"}, ports: {http: 8080}, hostPorts: {http: 18080}}}}}` + "\n"
		return join(front, podSpec{name: "rare", image: rareImage, args: serve, grace: "10s", require: require}.String())
	}
	c.whole(t)
	check(t, c.lab.Stop(3)) // a minute after its start, a peer copies the images that only it has
	c.laboratory(t, "start", "3")
	c.awaitPhase(t, 1, "m3", "ready")
	c.apply(t, 1, "alice", specs("here: yes"))
	c.awaitReady(t, 1, "rare")
	c.awaitReady(t, 1, "front")
	c.apply(t, 1, "alice", specs("")) // now they may run anywhere, but they stay
	c.awaitRev(t, 1, "rare", "2")
	c.awaitRev(t, 1, "front", "2")

	plan := c.ask(t, 1, "", "plan", "--lose", "m3")
	says(t, regexp.MustCompile(` +`).ReplaceAllString(plan.out, " "), "2 of 3 voters remain",
		"address "+c.lab.Address(3).String()+" exists only there", "pod/front back after",
		"pod/rare waits: its image "+rareImage+" is only on m3")
	front := func(n int) string {
		return fetchFrom(c, 1, "http://"+netip.AddrPortFrom(c.lab.Address(n), 18080).String())
	}
	until(t, "m3 serves the host port", func() bool { return front(3) == "hello from front\n" })

	c.laboratory(t, "kill", "3")
	moved := c.await(t, 1, "front", "elsewhere", func(s seen) bool { return s.ready() && s.status("machine") != "m3" })
	until(t, "another machine serves the host port", func() bool { return front(moved.machine(t)) == "hello from front\n" })
	c.awaitSaid(t, 1, rareImage, "why", "rare")
	if s := c.current(t, 1, "rare"); s.ready() && s.status("machine") != "m3" {
		t.Errorf("it runs without its image: %v", s)
	}

	c.laboratory(t, "start", "3")
	until(t, "the pod has its image again", func() bool { return c.current(t, 1, "rare").ready() })
}
