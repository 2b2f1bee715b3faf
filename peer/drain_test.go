package peer

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// A machine is drained once no pod runs there. A pod that fits nowhere else keeps running, and the
// machine names it.
func TestDrainedMachineKeepsWhatFitsNowhereElse(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	m2 := api.Key{Kind: "Machine", Name: "m2"}
	c.write(1, Edit{Kind: EditPatch, Key: m2, Fields: api.Fields{"spec.labels.disk": `"ssd"`}})
	c.write(1, pod(t, "web", hello+"  require: {disk: ssd}\n"))
	c.write(1, Edit{Kind: EditPatch, Key: m2, Fields: api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}})
	c.run(2 * time.Second)
	for i, n := range c.cores {
		machine, _ := n.core.See(m2)
		chain := machine.Kind.Graph.Explain(&machine.Eval)
		if machine.Eval.Verdict != lifecycle.Blocked || len(chain) != 1 || chain[0].For != "pod/web" {
			t.Errorf("m%d: the machine is %s, by %v", i+1, machine.Eval.Verdict, chain)
		}
		if pod, _ := n.core.See(webKey); pod.Object.Status().String("status.machine") != "m2" || pod.Eval.Verdict != lifecycle.Blocked {
			t.Errorf("m%d: the pod is %s on %s", i+1, pod.Eval.Verdict, pod.Object.Status().String("status.machine"))
		}
	}
	if len(c.cores[1].host.pods) != 1 {
		t.Error("the pod was stopped, and has no other place")
	}
	c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Machine", Name: "m3"}, Fields: api.Fields{"spec.labels.disk": `"ssd"`}})
	c.run(3 * time.Second)
	for i, n := range c.cores {
		machine, _ := n.core.See(m2)
		pod, _ := n.core.See(webKey)
		if machine.Eval.Verdict != lifecycle.Converged || pod.Eval.Verdict != lifecycle.Converged || pod.Object.Status().String("status.machine") != "m3" {
			t.Errorf("m%d: in the end the machine is %s, and the pod %s on %s", i+1, machine.Eval.Verdict, pod.Eval.Verdict, pod.Object.Status().String("status.machine"))
		}
	}
	if m, _ := c.cores[1].core.See(m2); m.Eval.Verdict != lifecycle.Converged {
		t.Error("m2 has not looked again")
	}
	if len(c.cores[1].host.pods) != 0 {
		t.Error("the pod still runs on m2")
	}
	if before, after := c.cores[1].host.firstStarts, c.cores[2].host.firstStarts; before != 1 || after != 0 {
		t.Errorf("%d starts on m2 and %d on m3 count as the first, whose postStart must succeed; want 1 and 0", before, after)
	}
}

// A pod that has finished does not run again when its machine is drained, falls silent or is removed.
// After an edit it runs elsewhere.
func TestFinishedPodRunsOnce(t *testing.T) {
	for name, lose := range map[string]func(c *cluster, machine int){
		"drained": func(c *cluster, machine int) {
			key := api.Key{Kind: "Machine", Name: fmt.Sprintf("m%d", machine)}
			c.drain(key.Name)
			if m, _ := c.cores[machine%3].core.See(key); m.Eval.Verdict != lifecycle.Converged {
				c.t.Errorf("the machine is %s, not drained", m.Eval.Verdict)
			}
		},
		"silent":  func(c *cluster, machine int) { c.cutOff(machine) },
		"removed": func(c *cluster, machine int) { c.leave(machine) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3)
			c.run(3 * time.Second)
			exit := uint32(0)
			for _, n := range c.cores {
				n.host.exit = &exit
			}
			job := hello + "  restart: never\n"
			c.write(1, pod(t, "web", job))
			home, err := strconv.Atoi(c.status(1, "web").String("status.machine")[1:])
			if err != nil {
				t.Fatal(err)
			}
			lose(c, home)
			c.run(time.Minute)
			if n := c.starts(); n != 1 {
				t.Fatalf("it ran %d times", n)
			}
			web, _ := c.cores[home%3].core.See(api.Key{Kind: "Pod", Namespace: "default", Name: "web"})
			if v := web.Eval.Verdict; name != "silent" && v != lifecycle.Converged {
				t.Errorf("it is %s now", v)
			}
			if a := c.write(home%3+1, pod(t, "web", job+"  stop: {grace: 1s}\n")); a.Err != nil {
				t.Fatal(a.Err)
			}
			c.run(time.Minute)
			if n := c.starts(); n != 2 {
				t.Errorf("after an edit it has run %d times, want 2", n)
			}
		})
	}
}
