package admit

import (
	"maps"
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
	pods := map[string]api.Fields{}
	var examined []string
	examine := func(key api.Key) []*lifecycle.Object {
		examined = append(examined, key.Name)
		if len(privilegesOf(key, pods[key.Name])) == 0 {
			return nil
		}
		return []*lifecycle.Object{{Key: key}}
	}

	for i, step := range []struct {
		changes
		want     []string
		examined []string
	}{
		{changes{map[string]api.Fields{"a": weak, "b": plain, "c": weak}, true}, []string{"a", "c"}, []string{"a", "b", "c"}},
		{changes{}, []string{"a", "c"}, nil},
		{changes{map[string]api.Fields{"a": plain, "b": weak, "c": nil}, false}, []string{"b"}, []string{"a", "b"}},
		{changes{map[string]api.Fields{"d": weak}, true}, []string{"d"}, []string{"d"}},
	} {
		maps.Copy(pods, step.pods)
		examined = nil
		if other := w.list(step.changes, "Pod", "other", examine); len(other) > 0 || len(examined) > 0 {
			t.Errorf("step %d: another namespace has %v, after a look at %v", i, other, examined)
		}

		var got []string
		for _, o := range w.list(changes{}, "Pod", "shop", examine) {
			got = append(got, o.Key.Name)
		}
		slices.Sort(examined)
		if !slices.Equal(got, step.want) || !slices.Equal(examined, step.examined) {
			t.Errorf("step %d: got %v after a look at %v, want %v and %v", i, got, examined, step.want, step.examined)
		}
	}
}
