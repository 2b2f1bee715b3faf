package volumes

import (
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

func TestDiscardStaysInItsVolume(t *testing.T) {
	for _, name := range []string{"", "."} {
		s, _, dir := holding(t)
		_ = s.Discard(t.Context(), volume.Key("", name), "default.db")
		_ = s.Discard(t.Context(), volume.Key("", name), filepath.Base(s.Dir))
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("with the name %q: %v", name, err)
		}
	}
}

// A copy whose journal can't be applied stops counting as a copy, and the next round repairs it.
func TestTornCopyIsRepaired(t *testing.T) {
	home, k, _ := holding(t)
	s := &Store{Dir: t.TempDir(), Known: home.Known}
	for i := range int64(2) {
		err := s.receive(t.Context(), round{Volume: k.Live.Volume, Number: i + 1}, func(*mirror.Target, string) error {
			if role := s.List(t.Context(), nil)[0].Role; role != record.Partial {
				t.Errorf("its role is %s", role)
			}
			return nil
		})
		if list := s.List(t.Context(), nil); err != nil || len(list) != 1 || list[0].Role != record.Copy {
			t.Fatal(list, err)
		}
		os.WriteFile(s.Dir+"/default.db/1/journal", []byte("damaged"), 0o600)
	}
}
