package peer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	deploymentkind "starling.dev/starling/kinds/deployment"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer/engine"
)

// taggedWeb returns the deployment web with an image's tag, and further fields of its spec and its container.
func taggedWeb(tag, spec, container string) string {
	const text = `{kind: Deployment, name: web, spec: {%s, containers: {app: {image: "localhost/hello:%s", %s}}}}`
	return fmt.Sprintf(text, spec, tag, container)
}

// watchPorts runs the cluster, whose machines report the ports of their pods. Only the programs of one image's tag listen.
// The others count as started when it begins.
func (c *cluster) watchPorts(d time.Duration, listeningTag string) {
	for began := c.now; c.now.Sub(began) < d; c.run(time.Second) {
		for _, n := range c.cores {
			for _, s := range n.core.List("Pod") {
				o, w := s.Object, podkind.WatchedPorts(s.Object)
				if o.Status().String("status.machine") != n.core.Self().Name || w.Run == "" {
					continue
				}

				w.Started = began
				var listening []uint16
				if strings.HasSuffix(o.Fields.String("spec.containers.app.image"), ":"+listeningTag) {
					listening = []uint16{80}
				}
				event := engine.Probed{Key: o.Key, ID: o.ID, Container: podkind.AllPorts}
				event.Health.Ready = true
				event.Health.Opening, _ = w.Report(podkind.OpeningReport{}, listening, c.now)
				n.core.Step(c.now, event)
			}
		}
	}
}

func TestARevisionThatNeverListensIsRolledBack(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.mustApply(1, taggedWeb("old", "replicas: 2", "ports: {http: 80}"))
	c.watchPorts(10*time.Second, "old")

	c.mustApply(1, taggedWeb("deaf", "replicas: 2", "ports: {http: 80}"))
	c.watchPorts(podkind.OpeningTime-time.Second, "old")
	c.wantPods(1, "0:old", "1:old", "2:deaf")

	c.watchPorts(podkind.OpeningTime+10*time.Second, "old")
	c.wantPods(1, "0:old", "1:old")
	seen := c.deployment(1)
	if trouble := seen.Eval.Trouble(); trouble.Code != api.RolledBack || !strings.Contains(trouble.Message, "port http") {
		t.Errorf("the deployment has the trouble %+v", trouble)
	}
}

func TestARevisionThatNeverListensStopsItsRolloutIfThereIsNoWayBack(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.mustApply(1, taggedWeb("old", "replicas: 2, rollback: 0s", "ports: {http: 80}"))
	c.watchPorts(10*time.Second, "old")

	c.mustApply(1, taggedWeb("deaf", "replicas: 2, rollback: 0s", "ports: {http: 80}"))
	c.watchPorts(3*podkind.OpeningTime, "old")
	c.wantPods(1, "0:old", "1:old", "2:deaf")
	seen := c.deployment(1)
	if step, _ := seen.Eval.Step(deploymentkind.StepPods); !strings.Contains(step.Message, "port http") {
		t.Errorf("the rollout says %q", step.Message)
	}
}

func TestARevisionMayStopListeningOnPortsThatItNeverDeclared(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.mustApply(1, taggedWeb("old", "replicas: 2", "args: []"))
	c.watchPorts(10*time.Second, "old")

	c.mustApply(1, taggedWeb("quiet", "replicas: 2", "args: []"))
	c.watchPorts(podkind.OpeningTime/2, "old")
	c.wantPods(1, "0:old", "1:old", "2:quiet")

	c.watchPorts(2*podkind.OpeningTime, "old")
	c.wantPods(1, "0:quiet", "1:quiet")
}

func TestTheDefaultSurgeLeavesRoomForPodsThatNeedOtherPlaces(t *testing.T) {
	for name, tt := range map[string]struct {
		spec, container string
		surge           int
	}{
		"a new image":    {"replicas: 8", "resources: {cpu: 10m}", 2},
		"more processor": {"replicas: 8", "resources: {cpu: 20m}", 1},
		"memory as well": {"replicas: 8", "resources: {cpu: 10m, memory: 16Mi}", 1},
		"a spread":       {"replicas: 8, spread: zone", "resources: {cpu: 10m}", 1},
	} {
		c := newCluster(t, 3)
		c.run(3 * time.Second)
		c.mustApply(1, taggedWeb("old", "replicas: 8", "ports: {http: 80}, resources: {cpu: 10m}"))
		c.watchPorts(10*time.Second, "old")

		c.mustApply(1, taggedWeb("new", tt.spec, "ports: {http: 80}, "+tt.container))
		c.watchPorts(10*time.Second, "old")
		if pods := c.pods(1); len(pods) != 8+tt.surge {
			t.Errorf("%s: the pods are %v; want %d additional ones", name, pods, tt.surge)
		}
	}
}

func TestSurgePodsDoNotBecomeReplicasWhenTheScaleRises(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.mustApply(1, taggedWeb("old", "scale: {min: 2, max: 24, requests: 10}", "args: []"))
	c.run(10 * time.Second)

	c.mustApply(1, taggedWeb("new", "scale: {min: 8, max: 24, requests: 10}", "args: []"))
	c.run(time.Minute)
	isOld := func(pod string) bool { return strings.HasSuffix(pod, "old") }
	if pods := c.pods(1); len(pods) != 8 || slices.ContainsFunc(pods, isOld) {
		t.Errorf("the pods are %v; want 8 new ones", pods)
	}
}
