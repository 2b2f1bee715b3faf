package admit

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// changes is a feed that reports some pods once. A pod without fields is gone.
type changes struct {
	pods map[string]api.Fields
	all  bool
}

func (c changes) Changes(_ string, since uint64, visit func(api.Key, *lifecycle.Object)) (uint64, bool) {
	for name, fields := range c.pods {
		key := api.Key{Kind: "Pod", Namespace: "shop", Name: name}
		if fields == nil {
			visit(key, nil)
		} else {
			visit(key, &lifecycle.Object{Key: key, Fields: fields})
		}
	}
	return since + 1, c.all
}

func TestWeakenedPodsFollowTheFeed(t *testing.T) {
	weak, plain := api.Fields{"spec.containers.main.security.privileged": "true"}, api.Fields{"spec.containers.main.image": `"web"`}
	var w Weakened
	for i, step := range []struct {
		changes
		want []string
	}{
		{changes{map[string]api.Fields{"a": weak, "b": plain, "c": weak}, true}, []string{"a", "c"}},
		{changes{}, []string{"a", "c"}},
		{changes{map[string]api.Fields{"a": plain, "b": weak, "c": nil}, false}, []string{"b"}},
		{changes{map[string]api.Fields{"d": weak}, true}, []string{"d"}},
	} {
		var got []string
		for _, o := range w.list(step.changes, "Pod", "shop") {
			got = append(got, o.Key.Name)
		}
		if !slices.Equal(got, step.want) || len(w.list(changes{}, "Pod", "other")) > 0 {
			t.Errorf("step %d: got %v, want %v", i, got, step.want)
		}
	}
}
