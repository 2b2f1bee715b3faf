package network

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// A subscription holds the current objects, also when the core no longer knows what has changed.
func TestSubscription(t *testing.T) {
	entries := map[api.Key]string{}
	s := keep("Site", entries, func(o *lifecycle.Object) string { return o.Key.Name + o.ID })
	for i, step := range []struct {
		objects string // "a1 b-": a has the ID 1, and b is gone
		all     bool
		want    string
	}{
		{"a1 b1 c1", true, "a1 b1 c1"},
		{"a2 b-", false, "a2 c1"},
		{"", false, "a2 c1"},
		{"a3 d1", true, "a3 d1"},
		{"a4 dx", false, "a4"}, // d is being deleted
	} {
		s.read(func(kind string, since uint64, visit func(api.Key, *lifecycle.Object)) (uint64, bool) {
			if kind != "Site" || since != uint64(i) {
				t.Errorf("step %d reads %s since %d", i, kind, since)
			}
			for word := range strings.FieldsSeq(step.objects) {
				key := api.Key{Kind: kind, Name: word[:1]}
				if word[1:] == "-" {
					visit(key, nil)
				} else {
					visit(key, &lifecycle.Object{Key: key, ID: word[1:], Deleted: word[1:] == "x"})
				}
			}
			return uint64(i + 1), step.all
		})
		if got := strings.Join(sorted(entries), " "); got != step.want {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
	}
}

func TestFilterHidesAndRestoresObjectsThatDidNotChange(t *testing.T) {
	var filter namespaceFilter
	entries := map[api.Key]string{}
	s := filter.apply(keep("Site", entries, func(o *lifecycle.Object) string { return o.Key.Namespace }))
	unchanging := func(kind string, since uint64, visit func(api.Key, *lifecycle.Object)) (uint64, bool) {
		for _, namespace := range []string{"bank", "shop"} {
			if key := (api.Key{Kind: kind, Namespace: namespace, Name: "www"}); since == 0 {
				visit(key, &lifecycle.Object{Key: key})
			}
		}
		return 1, since == 0
	}

	for _, step := range [][2]string{{"", "bank shop"}, {"bank", "shop"}, {"bank", "shop"}, {"shop", "bank"}, {"", "bank shop"}} {
		filter.set(strings.Fields(step[0]))
		s.read(unchanging)
		if got := strings.Join(sorted(entries), " "); got != step[1] {
			t.Errorf("without %q: got %q, want %q", step[0], got, step[1])
		}
	}
}
