package peer

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func namesFound(v lifecycle.View, wanted func(lifecycle.Outline) bool) (names []string) {
	for o := range v.Find("Pod", wanted) {
		names = append(names, o.Key.Name)
	}
	return names
}

// scanning returns a view of the same pods that decodes them all, and has no index.
func scanning(v lifecycle.View) lifecycle.View { return &kindtest.Cluster{All: v.Objects("Pod")} }

func TestFindMissesNoPodThatIsKnownOnlyByItsNote(t *testing.T) {
	c := restPods(t)
	live := c.cores[0].core
	onOther := func(o lifecycle.Outline) bool { return o.Machine == "m2" }
	want := namesFound(scanning(live.Cluster(nil)), onOther)
	stopped := api.Key{Kind: "Pod", Namespace: api.DefaultNamespace, Name: want[0]}
	c.write(1, Edit{Kind: EditPatch, Key: stopped, Fields: api.Fields{"lifecycle.target": api.Str(api.TargetStopped)}})
	want = namesFound(scanning(live.Cluster(nil)), onOther)

	started := startFrom(t, c, checkpointOf(t, live), nil)
	if started.Figures()["unseen"] == 0 {
		t.Fatal("every object was evaluated before the start was over")
	}
	if got := namesFound(started.Cluster(nil), func(o lifecycle.Outline) bool { return o.MayBeStopped }); !slices.Contains(got, stopped.Name) {
		t.Errorf("%s is not among %v", stopped, got)
	}
	if got := namesFound(started.Cluster(nil), onOther); !slices.Equal(got, want) {
		t.Errorf("m2 has %v, want %v", got, want)
	}
}

func TestFindSeesTheEditsOfAPlan(t *testing.T) {
	core := restPods(t).cores[0].core
	edited := *core.Objects("Pod")[0]
	edited.Fields = api.Fields{"lifecycle.target": api.Str(api.TargetStopped)}

	plan := core.Cluster(map[api.Key]*lifecycle.Object{edited.Key: &edited})
	got := slices.Collect(plan.Find("Pod", func(o lifecycle.Outline) bool { return o.MayBeStopped }))
	if len(got) != 1 || got[0] != &edited {
		t.Errorf("found %v, want only the edited pod", got)
	}
}
