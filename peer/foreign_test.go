package peer

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// programs simulates custom loops that are attached to every machine of a cluster.
type programs struct {
	attached map[string]bool
	calls    []string
	give     lifecycle.Outputs
	giveTo   string // the step that returns give; empty for all
	// do replaces give if it is set.
	do func(c host.LoopCall) (lifecycle.Outputs, error)
}

func (p *programs) Call(_ context.Context, c host.LoopCall) (lifecycle.Outputs, error) {
	if !p.attached[c.Loop] {
		return nil, &lifecycle.Error{Code: api.LoopDetached, Wait: true, Message: host.Detached(c.Loop, c.Inputs.Machine)}
	}
	what := c.Step
	if c.Undo {
		what = "undo " + c.Step
	}
	p.calls = append(p.calls, fmt.Sprintf("%s %s %d", what, c.Inputs.Key.Name, len(c.Inputs.Fields)))
	if p.do != nil {
		return p.do(c)
	}
	if p.giveTo != "" && p.giveTo != c.Step || c.Undo {
		return nil, nil
	}
	return p.give, nil
}

// CustomLoops lets custom loops attach to the fake host.
func (h *fakeHost) CustomLoops() host.LoopCaller { return h.foreign }

// attach attaches programs to every machine.
func (c *cluster) attach(names ...string) *programs {
	p := &programs{attached: map[string]bool{}}
	for _, name := range names {
		p.attached[name] = true
	}
	for _, n := range c.cores {
		n.host.foreign = p
	}
	return p
}

func step(t *testing.T, name, spec string) Edit {
	t.Helper()
	specs, err := kinds.Catalog().ParseYAML("test", fmt.Appendf(nil, "kind: Step\nname: %s\nspec:\n%s", name, spec))
	if err != nil {
		t.Fatal(err)
	}
	return Edit{Kind: EditApply, Key: specs[0].Key, Fields: specs[0].Fields}
}

const auditStep = `
  kind: Pod
  loop: audit
  step: check
  requires: [network]
  requiredBy: [container]
  reads: [spec.containers.*.image]
  outputs: [status.loops.audit]
`

// A custom step runs between network and container without a change of any pod. The pod waits while
// the step's program is absent, and the program receives only the fields that the step declares.
func TestForeignStep(t *testing.T) {
	c := newCluster(t, 2)
	h := c.attach()
	h.give = lifecycle.Outputs{"status.loops.audit.passed": "true"}
	c.run(3 * time.Second)
	if a := c.write(1, step(t, "audit", auditStep)); a.Err != nil {
		t.Fatal(a.Err)
	}
	c.write(2, pod(t, "web", hello))
	seen, _ := c.cores[0].core.See(podKey("web"))
	chain := seen.Kind.Graph.Explain(&seen.Eval)
	if last := chain[len(chain)-1]; last.Step != "audit:check" || last.Code != api.LoopDetached || !strings.Contains(last.Message, "custom loop audit is not attached on m") {
		t.Fatalf("the cause is %s: %s %s", last.Step, last.Code, last.Message)
	}
	h.attached["audit"] = true
	for _, n := range c.cores {
		n.core.Step(c.now, engine.Attached{Loop: "audit"})
	}
	c.run(2 * time.Second)
	status := c.status(1, "web")
	if status["status.ready"] != "true" || status["status.loops.audit.passed"] != "true" {
		t.Errorf("after the loop attached: %v", status)
	}
	if fmt.Sprint(h.calls) != "[check web 1]" {
		t.Errorf("the loop was called %v, want once with the image alone", h.calls)
	}
}

func podKey(name string) api.Key { return api.Key{Kind: "Pod", Namespace: "default", Name: name} }

// A new Step applies to existing objects from their next edit, or at once, as it declares.
func TestNewStepAndOldObjects(t *testing.T) {
	for existing, want := range map[string]string{"next-run": "[]", "now": "[check web 1]"} {
		c := newCluster(t, 1)
		h := c.attach("audit")
		c.run(3 * time.Second)
		c.write(1, pod(t, "web", hello))
		before := c.status(1, "web")
		c.write(1, step(t, "audit", auditStep+"  existing: "+existing+"\n"))
		if got := fmt.Sprint(h.calls); got != want {
			t.Errorf("existing: %s: called %s, want %s", existing, got, want)
		}
		if after := c.status(1, "web"); after["status.containers.app.pid"] != before["status.containers.app.pid"] {
			t.Errorf("existing: %s: the pod was restarted", existing)
		}
		c.write(1, pod(t, "web", strings.Replace(hello, "[a]", "[b]", 1)))
		if got := fmt.Sprint(h.calls); got != "[check web 1]" {
			t.Errorf("existing: %s, after an edit: called %s", existing, got)
		}
	}
}

func TestStepsThatDoNotFit(t *testing.T) {
	c := newCluster(t, 1)
	c.run(3 * time.Second)
	c.write(1, step(t, "audit", auditStep))
	for says, spec := range map[string]string{
		"both write status.loops.audit":            strings.Replace(auditStep, "check", "other", 1),
		"requires \"nosuch\"":                      strings.Replace(strings.Replace(auditStep, "network", "nosuch", 1), "audit", "b", 3),
		"wait for each other in a cycle":           "\n  kind: Pod\n  loop: b\n  requires: [ready]\n  requiredBy: [network]\n",
		"status.machine belongs to loop scheduler": "\n  kind: Pod\n  loop: b\n  outputs: [status.machine]\n",
		"is a built-in loop":                       "\n  kind: Pod\n  loop: scheduler\n",
		"step b:second can't read spec.contaners: a Pod has no spec.contaners: unknown field; did you mean containers?":               "\n  kind: Pod\n  loop: b\n  requires: [network]\n  reads: [spec.contaners]\n",
		"loop b claims nftables:starling/table, but nftables:starling is claimed by loop network; a resource can have only one owner": "\n  kind: Service\n  loop: b\n  claims: [\"nftables:starling/table\"]\n",
		"unknown kind \"Pdo\"": "\n  kind: Pdo\n  loop: b\n",
	} {
		specs, err := kinds.Catalog().ParseYAML("test", fmt.Appendf(nil, "kind: Step\nname: second\nspec:\n%s", spec))
		if err == nil {
			a := c.write(1, Edit{Kind: EditApply, Key: specs[0].Key, Fields: specs[0].Fields})
			if a.Err == nil {
				t.Errorf("%q was taken", spec)
				continue
			}
			err = a.Err
		}
		if !strings.Contains(err.Error(), says) {
			t.Errorf("%q is refused with %v, want %q", spec, err, says)
		}
	}
}

// Two Steps that clash are written on both sides of a partition. The older one applies on every
// machine, and the other one reports why it does not.
func TestClashAcrossPartition(t *testing.T) {
	c := newCluster(t, 3)
	c.attach("audit")
	c.run(3 * time.Second)
	c.split(1)
	c.write(1, step(t, "first", auditStep))
	c.write(2, step(t, "second", strings.Replace(auditStep, "check", "other", 1)))
	c.heal()
	c.run(30 * time.Second)
	for i, n := range c.cores {
		for name, want := range map[string]lifecycle.State{"first": lifecycle.Converged, "second": lifecycle.Blocked} {
			s, _ := n.core.See(api.Key{Kind: "Step", Name: name})
			if s.Eval.Verdict != want {
				t.Errorf("m%d finds Step %s %s, want %s", i+1, name, s.Eval.Verdict, want)
			}
		}
		g := n.core.engine.Registered().Kinds["Pod"].Kind.Graph
		if g.StepOwner("audit:check") != "audit" || g.StepOwner("audit:other") != "" {
			t.Errorf("m%d composes pods otherwise", i+1)
		}
	}
}

// A skipped step does not hold the object up.
func TestSkippedStep(t *testing.T) {
	c := newCluster(t, 1)
	c.attach()
	c.run(3 * time.Second)
	c.write(1, step(t, "audit", auditStep))
	e := pod(t, "web", hello)
	c.write(1, e)
	c.write(1, Edit{Kind: EditPatch, Key: e.Key, Fields: api.Fields{"lifecycle.skip": api.List("audit:check")}})
	if c.status(1, "web")["status.ready"] != "true" {
		t.Error("the pod still waits for a step that is skipped")
	}
}

// The programs of one loop attach to all machines at once, and declare a single Step.
func TestDeclaredOnSeveralMachinesAtOnce(t *testing.T) {
	c := newCluster(t, 3)
	c.attach("audit")
	c.run(3 * time.Second)
	for _, n := range c.cores {
		n.core.Step(c.now, Write{Request: 9, Author: api.ProgramAuthor + "audit", Edits: []Edit{step(t, "audit", auditStep)}})
	}
	c.run(10 * time.Second)
	c.write(1, Edit{Kind: EditDelete, Key: api.Key{Kind: "Step", Name: "audit"}})
	c.run(2 * time.Second)
	for _, n := range c.cores {
		if s, ok := n.core.See(api.Key{Kind: "Step", Name: "audit"}); ok {
			t.Errorf("m%d still sees a Step by %s", n.i, s.Folded.Creator())
		}
	}
}

// A deleted Step disappears, and pods continue without it.
func TestDeletedStepIsGone(t *testing.T) {
	c := newCluster(t, 3)
	c.attach("audit")
	c.run(3 * time.Second)
	c.write(1, step(t, "audit", auditStep))
	c.write(1, pod(t, "web", hello))
	for range 2 {
		c.write(2, Edit{Kind: EditDelete, Key: api.Key{Kind: "Step", Name: "audit"}})
		c.run(2 * time.Second)
		for _, n := range c.cores {
			if s, ok := n.core.See(api.Key{Kind: "Step", Name: "audit"}); ok {
				t.Errorf("m%d still sees the Step: %s %+v", n.i, s.Eval.Verdict, s.Eval.Steps)
			}
		}
		if s, _ := c.cores[0].core.See(podKey("web")); s.Eval.Verdict != lifecycle.Converged {
			t.Errorf("without the step, the pod is %s", s.Eval.Verdict)
		}
		c.write(1, step(t, "audit", auditStep))
	}
}
