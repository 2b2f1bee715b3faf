package follower

import (
	"net/netip"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

func TestARetainedPodServesUntilItsDrain(t *testing.T) {
	f := &Follower{leftovers: &leftovers{self: "m9"}, directory: service.NewDirectory()}
	f.directory.Update(service.Change{Pods: []service.Pod{
		{Key: api.Key{Name: "db"}, ID: "db", Address: netip.MustParseAddr("fd00::1"), Serving: true},
		{Key: api.Key{Name: "unready"}, ID: "unready", Address: netip.MustParseAddr("fd00::2")},
	}})
	serves := func(id string) bool { return f.entry(&lifecycle.Object{ID: id}).Outdated }

	f.Retain(slices.Values([]string{"db", "unready"}))
	if !serves("db") || serves("unready") {
		t.Errorf("db serves: %v; the pod that was not ready: %v", serves("db"), serves("unready"))
	}
	if err := f.Drain(t.Context(), "db"); err != nil || serves("db") {
		t.Errorf("after its drain, db serves: %v, %v", serves("db"), err)
	}
}
