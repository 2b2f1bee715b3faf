//go:build system

package e2e

import (
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// cause is one thing that keeps an object from reaching its goal, and what `peer why` says about it. The files
// why_* contain tables of causes. A new kind of fault or object is one more entry.
type cause struct {
	name string
	// stage creates the cause before the object is applied. Optional.
	stage func(t *testing.T, c *cluster)
	// pod is the object to apply. Its name derives from that of the cause. spec returns another object to
	// apply, and key names one that already exists.
	pod  podSpec
	spec func(name string) string
	key  string
	// kind is the kind of the object that spec returns. With it, spec gets a key instead of a name.
	kind string
	// after is called when the object has been applied, for example to delete it. Optional.
	after func(t *testing.T, c *cluster, key string)
	// at lists the machines to ask. Nil means all.
	at []int
	// verdict is one of the four verdicts, or several separated by |. Empty means failed or blocked.
	verdict string
	// says is a regular expression for the sentence that names the cause.
	says string
	// todo is a part of the remedy. step is the end of the chain.
	todo, step string
	// mend removes the cause. Then the object must become ready, or, if gone is set, disappear.
	mend func(t *testing.T, c *cluster, key string)
	gone bool
}

// group is a table of causes that need the same preparation.
type group struct {
	name string
	// prepare creates what all causes of the group need, and registers its cleanup. Optional.
	prepare func(t *testing.T, c *cluster)
	causes  []cause
	// alone runs the causes one after the other, because each of them breaks the lab.
	alone bool
}

// leastCauses is the minimum number of causes that the suite must have.
const leastCauses = 60

// groups returns the groups. Each gets a lab of its own.
func groups() []group {
	return []group{
		{name: "pods", prepare: labelled, causes: append(podCauses(), probeCauses()...)},
		{name: "kinds", causes: kindCauses()},
		{name: "registries", prepare: withRegistries, causes: registryCauses()},
		{name: "objects", prepare: withObjects, causes: objectCauses(), alone: true},
		{name: "hostports", prepare: withHostPorts, causes: hostPortCauses()},
		{name: "loops", prepare: withLoops, causes: loopCauses()},
		{name: "detached", causes: detachedCauses(), alone: true},
		{name: "silent", prepare: silentMachine, causes: silentCauses()},
		{name: "machines", causes: machineCauses(), alone: true},
	}
}

func TestWhy(t *testing.T) {
	count := 0
	for _, g := range groups() {
		count += len(g.causes)
		t.Run(g.name, func(t *testing.T) {
			c := need(t)
			if g.prepare != nil {
				g.prepare(t, c)
			}
			var running errgroup.Group // causes mostly wait, so more run at once than t.Parallel allows
			if running.SetLimit(6); g.alone {
				running.SetLimit(1)
			}
			for _, w := range g.causes {
				running.Go(func() error {
					t.Run(w.name, func(t *testing.T) { c.prove(t, w) })
					return nil
				})
			}
			running.Wait()
		})
	}
	if count < leastCauses {
		t.Errorf("the suite has %d causes; it promises %d", count, leastCauses)
	}
}

// prove creates a cause, checks the answer of every machine, and removes the cause.
func (c *cluster) prove(t *testing.T, w cause) {
	if w.stage != nil {
		w.stage(t, c)
	}
	key := w.key
	if key == "" {
		if key = w.pod.name; key == "" {
			key = path.Join(w.kind, w.object())
		}
		spec := w.spec
		if spec == nil {
			spec = func(string) string { return w.pod.String() }
			w.pod.name = key
		}
		c.remove(t, key)
		c.apply(t, 1, "alice", spec(key))
	}
	if w.after != nil {
		w.after(t, c, key)
	}
	at := w.at
	if at == nil {
		at = []int{1, 2, 3}
	}
	pattern := regexp.MustCompile(`(?s)^(` + w.verdicts() + `): ` + regexp.QuoteMeta(keyOf(t, key).String()) + w.says)
	for _, n := range at {
		c.awaitSentence(t, n, key, pattern)
		said, code := c.awaitAnswerOf(t, n, key, pattern)
		if want := exitCodes[said[:strings.Index(said, ":")]]; code != want {
			t.Errorf("why %s at m%d ends with %d; for this it should be %d:\n%s", key, n, code, want, said)
		}
		if w.step != "" {
			says(t, said, w.step)
		}
		if w.todo != "" {
			says(t, said, "to do: ", w.todo)
		}
	}
	short := c.ask(t, at[0], "", "why", key).out
	if first, _, _ := strings.Cut(short, "\n"); len(first) > 125 || strings.Contains(short, "└") {
		t.Errorf("the answer is not short:\n%s", short)
	}

	if w.mend == nil {
		return
	}
	w.mend(t, c, key)
	if w.gone {
		c.awaitGone(t, at[0], key)
	} else {
		c.awaitReady(t, at[0], key)
	}
}

// awaitSentence waits until the API names a cause. Polling with the command would cost far more.
func (c *cluster) awaitSentence(t *testing.T, n int, key string, pattern *regexp.Regexp) {
	peer, deadline := c.lab.Client(n), time.Now().Add(patience-time.Second)
	until(t, "the true cause", func() bool {
		why, err := peer.Why(t.Context(), &apiv1.WhyRequest{Key: client.KeyTo(c.key(t, key))})
		said := c.withoutProject(why.GetVerdict() + ": " + why.GetSentence() + "\n")
		if time.Now().After(deadline) {
			t.Fatalf("why %s at m%d does not match\n%s\nbut says %s%v", key, n, pattern, said, err)
		}
		return pattern.MatchString(said)
	})
}

// object returns the name of the cause's pod.
func (w cause) object() string {
	return "why-" + strings.Trim(regexp.MustCompile(`[^a-z]+`).ReplaceAllString(w.name, "-"), "-")
}

func (w cause) verdicts() string {
	if w.verdict == "" {
		return "failed|blocked"
	}
	return w.verdict
}

// awaitWhy waits until `peer why` returns the expected cause, which may take a while.
func (c *cluster) awaitWhy(t *testing.T, n int, key, sentence string) {
	t.Helper()
	c.awaitText(t, n, key, blockedBy(sentence))
}

// blockedBy matches an answer of `peer why` for a failed or blocked pod.
func blockedBy(sentence string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)^(failed|blocked): pod/[a-z-]+: ` + sentence)
}

// whyOnly matches a sentence anywhere in the answer.
func whyOnly(sentence string) *regexp.Regexp { return regexp.MustCompile(`(?s)` + sentence) }

// exitCodes holds the exit codes of `peer why` by verdict.
var exitCodes = map[string]int{"converged": 0, "progressing": 3, "blocked": 4, "failed": 5}

// awaitText waits until the answer of `peer why` matches, and returns it.
func (c *cluster) awaitText(t *testing.T, n int, key string, pattern *regexp.Regexp) string {
	t.Helper()
	said, _ := c.awaitAnswerOf(t, n, key, pattern)
	return said
}

func (c *cluster) awaitAnswerOf(t *testing.T, n int, key string, pattern *regexp.Regexp) (said string, code int) {
	t.Helper()
	var a answer
	deadline := time.Now().Add(patience)
	until(t, "the true cause", func() bool {
		a = c.ask(t, n, "", "why", key, "--details")
		if time.Now().After(deadline.Add(-time.Second)) {
			t.Fatalf("why %s at m%d does not match\n%s\nbut says %v", key, n, pattern, a)
		}
		return pattern.MatchString(a.out)
	})
	return a.out, a.code
}

func TestWhyOfWhatIsWell(t *testing.T) {
	c := need(t)
	c.remove(t, "well")
	c.apply(t, 1, "alice", podSpec{name: "well", args: serve}.String())
	s := c.awaitReady(t, 2, "well")
	says(t, c.must(t, 2, "why", "well"), "converged: pod/well is ready on "+s.status("machine"), "as seen from m2")
	says(t, c.must(t, 1, "why", "machine/m3", "-o", "json"), "converged", "machine/m3 is ready")
	refuses(t, c.ask(t, 1, "", "why", "nobody"), "nobody does not exist")
	refuses(t, c.ask(t, 1, "", "status", "well@1"), "`peer analyze pod/well@1`", "`peer get pod/well --at 1`")
}

// With `restart: never`, a pod is complete when its container has ended.
func TestContainerThatMayEnd(t *testing.T) {
	c := share(t)
	c.remove(t, "ended")
	c.apply(t, 1, "alice", podSpec{name: "ended", args: `[--listen=, --exit-after, 0s, --exit-code, "3"]`, restart: "never"}.String())
	s := c.await(t, 3, "ended", "over", func(s seen) bool { return s.number("containers.app.exit") == 3 })
	if s.GetObject().GetVerdict() != "blocked" {
		t.Errorf("a job that failed is %s", s.GetObject().GetVerdict())
	}
	says(t, c.ask(t, 3, "", "why", "ended").out, "blocked: pod/ended: container app exited with code 3, and won't be restarted", "peer logs pod/ended -c app", "peer restart pod/ended")
	c.awaitSaid(t, 2, "ended with 3", "get", "pod/ended")
}

// The status shows how often a container was restarted.
func TestRestartsAreCounted(t *testing.T) {
	c := share(t)
	c.remove(t, "counted")
	c.apply(t, 1, "alice", podSpec{name: "counted", args: `[--listen=, --exit-after, 300ms, --exit-code, "1"]`}.String())
	c.await(t, 2, "counted", "restarted twice", func(s seen) bool { return s.number("containers.app.restarts") >= 2 })
	c.awaitText(t, 2, "counted", whyOnly(
		`(?s)pod/counted: container app was restarted [0-9]+ times, last .* ago.*peer logs pod/counted -c app --previous`))
	until(t, "logs of the run before", func() bool {
		a := c.ask(t, 2, "", "logs", "counted", "--previous")
		return a.code == 0 && a.out == "hello: exiting with code 1\n"
	})
}
