package peer

import (
	"testing"
	"time"

	"starling.dev/starling/api"
)

func TestPodsOnEachMachineSkipThoseThatAreRuledOut(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.mustApply(1, "{kind: Deployment, name: app, spec: {perMachine: true, containers: {app: {image: localhost/hello:1}}}}")

	for _, tt := range []struct{ require, pods, code string }{
		{"node.hostname: m2", "m2", ""},
		{"zone: none", "", api.NoMachineAllowed},
		{"", "m1m2m3", ""},
	} {
		c.mustApply(1, "{kind: Namespace, name: default, spec: {machines: {require: {"+tt.require+"}}}}")
		c.run(30 * time.Second)

		core, pods := c.cores[0].core, ""
		for _, o := range core.Objects("Pod") {
			pods += o.Status().String("status.machine")
		}
		if code := core.Objects("Deployment")[0].Results["pods"].Code; pods != tt.pods || code != tt.code {
			t.Errorf("with %q: pods on %q, and the code %q", tt.require, pods, code)
		}
	}
}
