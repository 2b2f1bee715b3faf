package volumes

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

func TestAVolumeContinuesFromADuplicate(t *testing.T) {
	s, k, dir := holding(t)
	must(t, os.WriteFile(filepath.Join(dir, "row"), []byte("tuesday"), 0o600))
	look := &Known{Live: &volume.State{Volume: host.Volume{Key: volume.Key("default", "look"), ID: "look"}}}
	s.Known = func(_ context.Context, key api.Key) Known {
		return map[api.Key]Known{k.Live.Key: *k, look.Live.Key: *look}[key]
	}

	if _, err := Duplicate(t.Context(), s, k.Live.Key, "1", look.Live.Key); err == nil {
		t.Error("the home was copied while pods may write to it")
	}
	continueFrom(t, s, k, host.FromEmpty)
	name, err := Duplicate(t.Context(), s, k.Live.Key, "1", look.Live.Key)
	must(t, err)
	continueFrom(t, s, look, name)

	got := map[string]string{}
	for _, item := range s.List(t.Context(), nil) {
		row, _ := os.ReadFile(filepath.Join(item.Dir, "row")) // the emptied home has none
		got[item.Key.Name+" "+string(item.Role)] = string(row)
	}
	if got["look "+string(record.Home)] != "tuesday" || got["db "+string(record.Aside)] != "tuesday" || got["db home"] != "" {
		t.Errorf("got %q, want the row in the new volume and in the data that was set aside", got)
	}
}
