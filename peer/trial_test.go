package peer

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

func TestABadConfigGoesBack(t *testing.T) {
	const spec = `{kind: Config, name: c, spec: {values: {%s}}}
---
{kind: Deployment, name: web, spec: {surge: 0, unavailable: 1, rollback: 5s, containers: {app: {image: localhost/hello:%d, env: {A: "${config/c:a}"}}}}}`
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	for _, tt := range []struct {
		values string
		image  int
		back   string
	}{
		{"a: one", 1, ""},
		{"b: one", 1, "run revision 1 with the earlier values of config/c"},
		{"a: two", 1, ""},
		{"b: two", 2, "back at revision 1 with the earlier values of config/c"},
		{"a: two", 2, ""},
		{"b: two", 2, "run revision 2 with"},
		{"b: two", 3, "back at revision 2 with"},
	} {
		c.mustApply(1, fmt.Sprintf(spec, tt.values, tt.image))
		c.run(8 * time.Second)
		r := c.deployment(1).Object.Results["pods"]
		if !strings.Contains(r.Message, tt.back) || (r.Code == api.RolledBack) != (tt.back != "") || r.Outputs.Int("status.ready") != 1 {
			t.Fatal(tt, r.Message, r.Outputs)
		}
	}
}

// shopWith applies a secret with one value, and a deployment that needs the value a. It returns the state of the
// rollout after a while.
func (c *cluster) shopWith(value string, version, image int, more string) lifecycle.Result {
	c.mustApply(1, fmt.Sprintf(`{kind: Secret, namespace: shop, name: s, spec: {values: {%s: "sealed-%032d"}}}
---
{kind: Deployment, namespace: shop, name: web, lifecycle: {%s}, spec: {rollback: 12s, containers: {app: {image: localhost/hello:%d, env: {A: "${secret/s:a}"}}}}}`,
		value, version, more, image))
	c.run(15 * time.Second)
	return c.shop()
}

func (c *cluster) shop() lifecycle.Result {
	s, _ := c.cores[0].core.See(api.Key{Kind: "Deployment", Namespace: "shop", Name: "web"})
	return s.Object.Results["pods"]
}

func rolledOut(t *testing.T) *cluster {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	c.shopWith("a", 1, 1, "")
	c.shopWith("a", 1, 2, "")
	return c
}

func TestABadSecretIsNotBlamedOnTheRevision(t *testing.T) {
	c := rolledOut(t)
	r := c.shopWith("b", 2, 2, "")
	if r.Outputs.Has("status.trial.failure") || r.Message != "1 of 1 pods serve (0 up to date) after a change of secret/shop/s (to undo it: `peer rollback secret/shop/s --to REVISION`)" {
		t.Error(r.Message, r.Outputs)
	}
}

// The only pod changes in place, and fails. The message still names the secret, until the pod works again.
func TestAChangedSecretIsRemembered(t *testing.T) {
	const spec = `{kind: Secret, name: s, spec: {values: {%s: "sealed-%032d"}}}
---
{kind: Deployment, name: web, spec: {surge: 0, unavailable: 1, containers: {app: {image: localhost/hello:1, env: {A: "${secret/s:a}"}}}}}`
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	for i, failing := range []error{nil, errors.New("wrong password"), nil} {
		c.cores[0].host.failing = failing
		c.mustApply(1, fmt.Sprintf(spec, "a", i))
		c.run(30 * time.Second)
		r := c.deployment(1).Object.Results["pods"]
		if named := strings.Contains(r.Message, "after a change of secret/s"); named != (failing != nil) {
			t.Error(i, r.Message, r.Outputs)
		}
	}
}

// Without a probe, a pod is ready from its start. New values reach the next pod only after it has run for a moment.
func TestNewValuesWaitForAYoungPod(t *testing.T) {
	const spec = `{kind: Secret, name: s, spec: {values: {a: "sealed-%032d"}}}
---
{kind: Deployment, name: web, spec: {replicas: 3, surge: 0, unavailable: 1, containers: {app: {image: localhost/hello:1, env: {A: "${secret/s:a}"}}}}}`
	c := newCluster(t, 1)
	c.cores[0].host.clock = &c.now
	c.run(3 * time.Second)
	c.mustApply(1, fmt.Sprintf(spec, 1))
	c.run(2 * time.Minute)
	var starts []time.Time
	c.cores[0].host.started = func(host.PodSandbox) { starts = append(starts, c.now) }
	c.mustApply(1, fmt.Sprintf(spec, 2))
	if c.run(10 * time.Second); len(starts) != 3 || starts[2].Sub(starts[0]) < 2*time.Second {
		t.Error(starts)
	}
}

// A failed revision goes back, but with the new value of its secret. That is as risky as any other rollout.
func TestGoingBackWaitsForAYoungPod(t *testing.T) {
	const spec = `{kind: Secret, name: s, spec: {values: {a: "sealed-%032d"}}}
---
{kind: Deployment, name: web, spec: {replicas: 3, rollback: 5s, containers: {app: {image: localhost/hello:%[1]d, env: {A: "${secret/s:%s}"}}}}}`
	c := newCluster(t, 1)
	c.cores[0].host.clock = &c.now
	c.run(3 * time.Second)
	c.mustApply(1, fmt.Sprintf(spec, 1, "a"))
	c.run(2 * time.Minute)
	var starts []time.Time
	c.cores[0].host.started = func(host.PodSandbox) { starts = append(starts, c.now) }
	c.mustApply(1, fmt.Sprintf(spec, 2, "none"))
	c.run(30 * time.Second)
	if r := c.deployment(1).Object.Results["pods"]; r.Code != api.RolledBack || len(starts) != 4 || starts[3].Sub(starts[0]) < 3*time.Second {
		t.Error(starts, r.Message)
	}
}

func TestAbortSkipsARevisionThatNeverRan(t *testing.T) {
	c := rolledOut(t)
	c.mustApply(1, `{kind: Deployment, namespace: shop, name: web, spec: {containers: {app: {image: localhost/hello:3, env: {A: "${secret/s:none}"}}}}}`)
	c.run(time.Second)
	c.shopWith("a", 1, 4, "")
	if r := c.shopWith("a", 1, 4, "percent: 0"); r.Outputs.Int("status.slots.0.wanted") != 2 {
		t.Error(r.Message, r.Outputs)
	}
}

// A revision fails after all its pods were ready. Neither a new secret nor a retry keeps it from going back.
func TestLateFailureGoesBack(t *testing.T) {
	for version, retry := range map[int]string{2: "", 1: "retry: 1"} {
		c := rolledOut(t)
		c.cores[0].host.failing = errors.New("it crashes")
		c.restart(c.cores[0].i)
		for i := 0; i < 100 && !c.shop().Outputs.Has("status.trial.deadline"); i++ {
			c.run(100 * time.Millisecond)
		}
		if r := c.shopWith("a", version, 2, retry); r.Outputs.Int("status.trial.rejected") != 2 {
			t.Error(retry, r.Message, r.Outputs)
		}
	}
}

func TestAPodThatIsDownWaitsForItsMigration(t *testing.T) {
	const web = "{kind: Deployment, name: web, spec: {%s containers: {app: {image: localhost/hello:%d}}}}\n"
	c := withJob(t, "retries: 0", new(uint32))
	c.run(time.Second)
	c.cores[0].host.exit = nil
	c.mustApply(1, fmt.Sprintf(web, "dependsOn: [job/j],", 1))
	c.mustApply(1, fmt.Sprintf(web, "dependsOn: [job/j],", 2)+"---\n{kind: Job, name: j, spec: {containers: {app: {image: localhost/hello:2}}}}")
	c.cores[0].host.failing = errors.New("not yet")
	c.restart(c.cores[0].i)
	if c.run(5 * time.Second); c.deployment(1).Object.Status().Int("status.updated") != 0 {
		t.Fatal("the pod has changed before the job has succeeded")
	}
	c.cores[0].host.failing = nil
	c.mustApply(1, fmt.Sprintf(web, "", 2))
	c.run(10 * time.Second)
	c.wantVerdict(1, lifecycle.Converged)
}
