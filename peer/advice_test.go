package peer

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	deploymentkind "starling.dev/starling/kinds/deployment"
	"starling.dev/starling/peer/engine"
)

// advise gives advice about the deployment web to its executor, as one machine sees that, and returns the executor's number.
func (c *cluster) advise(from int, advice deploymentkind.Advice) (executor int) {
	seen := c.deployment(from)
	step, _ := seen.Eval.Step(deploymentkind.StepPods)
	advice.At = c.now
	for i, n := range c.cores {
		if n.core.Self().Name == step.Machine {
			n.core.Step(c.now, engine.Advised{Key: seen.Object.Key, ID: seen.Object.ID, Advice: advice})
			executor = i + 1
		}
	}
	c.run(5 * time.Second)
	return executor
}

func TestScaleFollowsAdvice(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	pods := func(from int, want int64, figure, when string) {
		t.Helper()
		c.run(5 * time.Second)
		status := c.deployment(from).Object.Status()
		if status.Int("status.replicas") != want || status.String("status.loops.deployment.scale.figure") != figure {
			t.Fatalf("%s: want %d pods for %q: %v", when, want, figure, status)
		}
	}

	c.mustApply(1, deployment("replicas: 3"))
	pods(1, 3, "", "at first")
	c.mustApply(1, deployment("scale: {max: 6, requests: 10}"))
	pods(1, 3, "", "when it begins to scale")
	c.advise(1, deploymentkind.Advice{From: 2, Replicas: 1, Figure: "old"})
	pods(1, 3, "", "after advice for another number")
	c.advise(1, deploymentkind.Advice{From: 3, Replicas: 9, Figure: "much"})
	pods(1, 6, "much", "after advice")

	before := c.cores[0].core.Figures()["entries"]
	executor := c.advise(1, deploymentkind.Advice{From: 3, Replicas: 9, Figure: "much"})
	if after := c.cores[0].core.Figures()["entries"]; after != before {
		t.Errorf("repeated advice wrote %d entries", after-before)
	}

	c.mustApply(1, deployment("scale: {max: 4, requests: 10}"))
	pods(1, 4, "spec.scale allows 1 to 4 pods", "with a lower max")

	other := executor%3 + 1
	c.split(executor)
	pods(other, 4, "spec.scale allows 1 to 4 pods", "with another executor")
	c.advise(other, deploymentkind.Advice{From: 4, Replicas: 2, Figure: "little"})
	pods(other, 2, "little", "after its advice")
}

func TestQuotaCountsTheGreatestScale(t *testing.T) {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	c.mustApply(1, "{kind: Namespace, name: default, spec: {quota: {pods: 4}}}")
	c.mustApply(1, deployment("scale: {max: 4, requests: 10}"))
	if fault := c.apply(1, deployment("scale: {max: 5, requests: 10}")).Err; fault == nil || fault.Code != api.QuotaExceeded {
		t.Errorf("got %v", fault)
	}
}

func TestBadScaleIsRefused(t *testing.T) {
	for spec, says := range map[string]string{
		"scale: {requests: 10}":                              "max: is missing",
		"scale: {max: 3}":                                    "exactly one of cpu and requests",
		"scale: {min: 0, max: 3, cpu: 1}":                    "spec.sleep",
		"scale: {min: 4, max: 3, cpu: 1}":                    "greater than max",
		"scale: {max: 3, cpu: 70}":                           "not a percentage",
		"scale: {max: 3, cpu: 1}, replicas: 2":               "leave out replicas",
		"scale: {max: 3, cpu: 1}, perMachine: true":          "only one of",
		"scale: {max: 3, cpu: 1}, volumes: {a: {size: 1Gi}}": "empty volumes",
		"rollbackOnErrors: true, rollback: 0s":               "never return",
	} {
		_, err := kinds.Catalog().ParseYAML("test", []byte(deployment(spec)))
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", spec, err)
		}
	}
}

func TestVerdictEndsOnlyItsOwnTrial(t *testing.T) {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	spec := deployment("replicas: 2, rollbackOnErrors: true")
	for _, image := range []string{"hello:1", "hello:2"} {
		c.mustApply(1, strings.Replace(spec, "hello:1", image, 1))
		c.run(10 * time.Second)
	}
	trial, open := deploymentkind.TrialByErrors(c.deployment(1).Object, c.now)
	if !open || trial.Revision != 2 {
		t.Fatalf("the trial: %v, %v", trial, open)
	}

	c.advise(1, deploymentkind.Advice{Trial: "another", Failure: "it fails"})
	if r := c.deployment(1).Object.Results["pods"]; r.Outputs.Has("status.trial.failure") {
		t.Fatalf("after a verdict on another trial: %v", r)
	}

	c.advise(1, deploymentkind.Advice{Trial: trial.ID, Failure: "it fails"})
	at := c.deployment(1).Object.Status()["status.loops.deployment.verdict.at"]
	c.advise(1, deploymentkind.Advice{Trial: trial.ID, Failure: "it fails even more"})
	c.run(30 * time.Second)
	r := c.deployment(1).Object.Results["pods"]
	if r.Code != api.RolledBack || r.Outputs.Int("status.updated") != 0 || r.Outputs["status.loops.deployment.verdict.at"] != at ||
		r.Outputs.String("status.loops.deployment.verdict.reason") != "revision 2 is rolled back: it fails" {
		t.Errorf("after the verdict: %v", r)
	}
}

func TestPausedRevisionGetsNoNewPods(t *testing.T) {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	spec := deployment("scale: {max: 6, requests: 10}")
	c.mustApply(1, spec)
	c.run(10 * time.Second)
	c.patch(1, api.Fields{"lifecycle.paused": "true"})
	c.mustApply(1, strings.Replace(spec, "hello:1", "hello:2", 1))

	c.advise(1, deploymentkind.Advice{From: 1, Replicas: 3, Figure: "much"})
	c.run(10 * time.Second)
	c.wantPods(1, "0:1", "1:1", "2:1")

	c.patch(1, api.Fields{"lifecycle.paused": "false"})
	c.run(30 * time.Second)
	c.wantPods(1, "0:2", "1:2", "2:2") // the surge pod is not kept

	c.patch(1, api.Fields{"lifecycle.paused": "true"})
	c.advise(1, deploymentkind.Advice{From: 3, Replicas: 4, Figure: "more"})
	c.run(10 * time.Second)
	c.wantPods(1, "0:2", "1:2", "2:2", "3:2")
}

// Whichever side's status wins, the pods that the majority has added stay.
func TestPartitionRemovesNoPods(t *testing.T) {
	for i, most := range []int64{9, 10, 12} {
		c, alone, other := newCluster(t, 3), i+1, (i+1)%3+1
		c.run(3 * time.Second)
		c.mustApply(1, deployment("scale: {max: 20, requests: 10}"))
		c.run(10 * time.Second)
		c.advise(1, deploymentkind.Advice{From: 1, Replicas: 2, Figure: "some"})
		c.split(alone)
		c.run(30 * time.Second)

		c.advise(alone, deploymentkind.Advice{From: 2, Replicas: 1, Figure: "little"})
		if n := deploymentkind.Scaled(c.deployment(alone).Object); n != 2 {
			t.Fatalf("m%d has scaled to %d while it was cut off", alone, n)
		}
		for n := int64(2); n < 8; n++ { // many results, so that its status wins
			c.advise(alone, deploymentkind.Advice{From: n, Replicas: n + 1, Figure: "more"})
		}
		c.advise(other, deploymentkind.Advice{From: 2, Replicas: most, Figure: "much"})

		c.heal()
		c.run(30 * time.Second)
		if n, pods := deploymentkind.Scaled(c.deployment(other).Object), c.pods(other); n != most || int64(len(pods)) != most {
			t.Errorf("after m%d is back, it has scaled to %d: %v", alone, n, pods)
		}
	}
}

// Revision 2 was stopped on its way, so it must not stand in for revision 3. No pod has proven either.
func TestStoppedRevisionGetsNoNewPods(t *testing.T) {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	c.mustApply(1, deployment("scale: {max: 6, requests: 10}"))
	c.run(10 * time.Second)
	c.patch(1, api.Fields{"spec.containers.app.image": api.Str("hello:2"), "spec.require.disk": api.Str("none")}) // it gets stuck
	c.patch(1, api.Fields{"lifecycle.paused": "true"})
	c.patch(1, api.Fields{"spec.containers.app.image": api.Str("hello:3")})

	c.advise(1, deploymentkind.Advice{From: 1, Replicas: 3, Figure: "much"})
	c.run(10 * time.Second)
	c.wantPods(1, "0:1", "1:1", "2:1")
}
