package mirror

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Hard links take almost no space on the disk, but each has its path and attributes in the list.
func TestListIsBounded(t *testing.T) {
	dir := t.TempDir()
	deep := dir + strings.Repeat("/"+strings.Repeat("x", 250), 15)
	err := cmp.Or(os.MkdirAll(deep, 0o700), os.WriteFile(dir+"/f", nil, 0o600))
	t.Chdir(deep)
	for i := range 20_000 {
		err = cmp.Or(err, os.Link(dir+"/f", fmt.Sprint(i)))
	}
	if _, refused := Scan(dir); err != nil || refused == nil {
		t.Error(err, refused)
	}
	if _, err := (&scanner{root: dir, most: 100}).scan(t.Context()); err != errTooMany {
		t.Error(err)
	}
}

// Files that share their blocks can be far larger than their volume.
func TestJournalIsBounded(t *testing.T) {
	from, journal, content := t.TempDir(), t.TempDir()+"/journal", make([]byte, 8*segment)
	rand.Read(content)
	os.WriteFile(from+"/f", content, 0o600)
	files, _ := Scan(from)
	files[1].Used = 0
	_, err := roundOf(files, from, &Target{Dir: t.TempDir(), Room: segment}, journal, whole)
	if info, _ := os.Stat(journal); err == nil || info.Size() > 2*segment {
		t.Errorf("the journal has %d bytes: %v", info.Size(), err)
	}
}

// A journal that fails halfway would leave no consistent copy.
func TestImpossibleListIsRefused(t *testing.T) {
	for _, f := range []File{{Path: strings.Repeat("x", unix.PathMax-2)}, {Path: "f", Used: 2 * segment}} {
		if _, err := (&Target{Dir: t.TempDir(), Room: segment}).plan(t.Context(), []File{{Path: ".", Mode: unix.S_IFDIR}, f}); err == nil {
			t.Errorf("accepted %.9s", f.Path)
		}
	}
}
