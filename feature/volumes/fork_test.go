package volumes

import (
	"context"
	"os"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

func TestOnlyTheDataOfAForkIsErasedSoon(t *testing.T) {
	elsewhere := host.Claim{Machine: "m2", Term: 2, Generation: 2}
	for name, tt := range map[string]struct {
		change func(*Known)
		erased bool
	}{
		"in use":                       {func(k *Known) { k.Disposable = "id" }, false},
		"deleted":                      {func(k *Known) { *k = Known{Deleted: "id", Disposable: "id"} }, true},
		"replaced":                     {func(k *Known) { k.Live.Claim, k.Disposable = elsewhere, "id" }, true},
		"before a fork took its name":  {func(k *Known) { k.Live.ID, k.Disposable = "fork", "fork" }, false},
		"before a fork that has ended": {func(k *Known) { *k = Known{Deleted: "fork", Disposable: "fork"} }, false},
		"after a fork had its name":    {func(k *Known) { *k = Known{Deleted: "id", Disposable: "fork"} }, false},
	} {
		s, k, dir := holding(t)
		tt.change(k)
		for _, passed := range []time.Duration{surplusKept - time.Minute, time.Minute} {
			must(t, s.Tidy(t.Context(), passed))
			if _, gone := os.Stat(dir); (gone != nil) != (tt.erased && passed == time.Minute) {
				t.Errorf("%s, after a further %s: %v", name, passed, gone)
			}
		}
	}
}

func TestTheCopyForAForkThatWasNeverWrittenExpires(t *testing.T) {
	s, k, _ := holding(t)
	s.Pause = func(context.Context, string, bool) error { return nil }
	s.Known = func(_ context.Context, key api.Key) Known { return map[api.Key]Known{k.Live.Key: *k}[key] }
	into := volume.Key("preview", "db")
	_, err := ForkSnapshot(t.Context(), s, k.Live.Key, into, "fork-1")
	must(t, err)

	must(t, s.Tidy(t.Context(), volume.Kept-time.Minute))
	if all := s.List(t.Context(), nil); len(all) != 2 || all[1].Key != into {
		t.Errorf("got %+v, want the source's home, and a copy under the fork's name", all)
	}
	must(t, s.Tidy(t.Context(), time.Minute))
	if all := s.List(t.Context(), nil); len(all) != 1 || all[0].Key != k.Live.Key {
		t.Errorf("got %+v, want only the source's home", all)
	}
}
