package peer

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestIndexesAgreeWithAScan(t *testing.T) {
	drawLabels := rapid.MapOfN(rapid.SampledFrom([]string{"app", "tier"}), rapid.SampledFrom([]string{"x", "y"}), 0, 2)
	drawNamespace := rapid.SampledFrom([]string{"shop", "bank"})
	drawPod := rapid.Custom(func(rt *rapid.T) Edit {
		key := api.Key{Kind: "Pod", Namespace: drawNamespace.Draw(rt, "namespace"), Name: fmt.Sprint("p", rapid.IntRange(0, 2).Draw(rt, "name"))}
		fields := api.Fields{"spec.containers.app.image": `"localhost/a:1"`}
		for name, value := range drawLabels.Draw(rt, "labels") {
			fields["spec.labels."+name] = api.Str(value)
		}
		return Edit{Kind: EditApply, Key: key, Fields: fields}
	})
	byMachine := lifecycle.Index{Name: "machines", Terms: func(o *lifecycle.Object) []string {
		return []string{"on " + lifecycle.OutlineOf(o).Machine}
	}}

	rapid.Check(t, func(rt *rapid.T) {
		compare := func(indexed lifecycle.View) {
			namespace, labels := drawNamespace.Draw(rt, "namespace"), drawLabels.Draw(rt, "selector")
			find := func(v lifecycle.View) []*lifecycle.Object {
				return append(lifecycle.Labelled(v, "Pod", namespace, labels), byMachine.Find(v, "Pod", "on m2")...)
			}
			if got, want := find(indexed), find(scanning(indexed)); !slices.Equal(got, want) {
				rt.Fatalf("the indexes have %v, and a scan finds %v", got, want)
			}
		}

		c := newCluster(t, 2)
		c.run(time.Second)
		core := c.cores[0].core
		for range 8 {
			e := drawPod.Draw(rt, "pod")
			if rapid.Bool().Draw(rt, "look") {
				compare(core.Cluster(nil))
				compare(core.Cluster(map[api.Key]*lifecycle.Object{e.Key: {Key: e.Key, Fields: e.Fields}}))
			}
			if _, exists := core.See(e.Key); exists && rapid.Bool().Draw(rt, "delete") {
				e = Edit{Kind: EditDelete, Key: e.Key}
			}
			c.write(1, e)
		}
		compare(core.Cluster(nil))
		compare(startFrom(t, c, checkpointOf(t, core), nil).Cluster(nil))
	})
}
