package datadir

import (
	"os"
	"slices"
	"testing"

	"starling.dev/starling/kinds/host"
)

func TestFilesThatNobodyHasOpened(t *testing.T) {
	w := &Watched{Dir: tempDir(t)}
	defer w.Close()
	write := func(files map[string]string) {
		must(t, w.Write(id, host.Content{Mounts: map[string]map[string]string{"m": files}}))
	}
	want := func(names ...string) {
		t.Helper()
		if got := w.Unopened()(id, "m"); !slices.Equal(got, names) {
			t.Errorf("got %q, want %q", got, names)
		}
	}

	want()
	write(map[string]string{"a": "1", "sub/b": "1"})
	want("a", "sub/b")

	_, err := os.ReadFile(w.MountDir(id, "m") + "/a")
	must(t, err)
	want("sub/b")

	write(map[string]string{"a": "1", "sub/b": "2", "c": "1"})
	want("c", "sub/b")
	write(map[string]string{"a": "1", "sub/b": "2", "c": "1"})
	want("c", "sub/b")
}
