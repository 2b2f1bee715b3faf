package pod

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestFailoverWithFewerThanThreeVotersIsAWarning(t *testing.T) {
	for _, path := range []string{"spec.onLoss", "spec.volumes.data.onLoss"} {
		c := kindtest.NewCluster()
		c.All = append(c.All, kindtest.Machine("c", nil))
		d := &lifecycle.Draft{Cluster: c, Kinds: map[string]lifecycle.Kind{"Pod": Kind()}}
		edit := lifecycle.Edited{Key: api.Key{Kind: "Pod", Namespace: "default", Name: "db"}, Given: api.Fields{path: `"failover"`}}
		if got := warn(d, edit); len(got) > 0 {
			t.Errorf("%s with three managers: %q", path, got)
		}

		c.Dead["c"] = lifecycle.Member{Alive: true, Untrusted: true}
		if got := warn(d, edit); len(got) != 1 || !strings.Contains(got[0], "three voters, and the cluster has 2") {
			t.Errorf("%s with two managers and a member: %q", path, got)
		}
	}
}

// From Windows, earlier releases turned the paths of a machine into a volume.
func TestAPathOfTheMachineInPlaceOfAVolumeIsAWarning(t *testing.T) {
	const at = "spec.containers.app.mounts.media."
	got := changedMounts(lifecycle.Edited{
		Before: api.Fields{at + "path": `"/media"`, at + "volume": `"e3b0c442"`},
		After:  api.Fields{at + "path": `"/media"`, at + "machine": `"/srv/media"`},
	})
	if len(got) != 1 || !strings.Contains(got[0], "the volume e3b0c442 is no longer mounted at /media") {
		t.Errorf("the warnings are %q", got)
	}
}
