package text

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestASynchronousCopyHasAStateInsteadOfAnAge(t *testing.T) {
	got := Style{}.Volumes([]*apiv1.VolumeData{
		{Role: "home", Generation: 2, Used: 1 << 20, Size: 1 << 30, Sync: "alone"},
		{Role: "sync copy", Generation: 2, TimeMs: 1, Sync: "catching up", SyncPercent: 35},
	})
	got += Style{}.Losses([]*apiv1.Loss{{Statements: []*apiv1.LossStatement{{Fate: "back", Copy: "m2"}}}})

	for _, want := range []string{"home 2 1.0Mi 1.0Gi - alone", "sync copy 2 - - - catching up, 35 %", "no write is lost"} {
		if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestDataThatWasSetAsideIsSummedUp(t *testing.T) {
	key := &apiv1.Key{Kind: "Volume", Namespace: "default", Name: "db"}
	got := Style{}.Volumes([]*apiv1.VolumeData{
		{Key: key, Machine: "m1", Name: "3", Role: "home", Used: 4 << 20},
		{Key: key, Machine: "m1", Name: "1", Role: "set aside", Used: 1 << 20},
		{Key: key, Machine: "m2", Name: "1", Role: "set aside", Used: 2 << 20},
	})
	for _, want := range []string{"takes 3.0Mi", "`peer volume discard volume/db m1/1`"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}
