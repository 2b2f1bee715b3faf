package fsync

import (
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
)

func TestCreateFollowsNoLink(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(Replace("victim", []byte("data")), os.Symlink("victim", "link"), Create("link", func(io.Writer) error { return nil }))
	if got, _ := os.ReadFile("victim"); err != nil || string(got) != "data" {
		t.Errorf("the link's target holds %q; error %v", got, err)
	}
}

func TestReplaceAllWritesEachFileOrFails(t *testing.T) {
	t.Chdir(t.TempDir())
	files := map[string][]byte{}
	for i := range 3 * maxSyncs {
		files[fmt.Sprint(i)] = fmt.Append(nil, "content ", i)
	}
	if err := errors.Join(Replace("0", []byte("old")), ReplaceAll(".", files)); err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile(name); string(got) != string(want) {
			t.Errorf("%s holds %q, want %q; error %v", name, got, want, err)
		}
	}

	files["missing/file"] = nil
	if ReplaceAll(".", files) == nil {
		t.Error("a file that can't be written causes no error")
	}
}
