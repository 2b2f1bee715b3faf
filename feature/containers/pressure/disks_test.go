package pressure

import (
	"testing"

	"starling.dev/starling/feature/containers/oci"
)

// A disk is full below a tenth of its size, or below 2 GiB, and has enough room again at twice that.
func TestRoomLacks(t *testing.T) {
	const gib = 1 << 30
	for _, tt := range []struct {
		what string
		room Room
		was  bool
		want string
	}{
		{"a small disk, nearly full", Room{Free: gib / 2, Size: 8 * gib, FreeInodes: 9, Inodes: 10}, false, "space"},
		{"a small disk", Room{Free: gib, Size: 8 * gib, FreeInodes: 9, Inodes: 10}, false, ""},
		{"a small disk that was nearly full", Room{Free: gib, Size: 8 * gib, FreeInodes: 9, Inodes: 10}, true, "space"},
		{"a large disk", Room{Free: 3 * gib, Size: 1000 * gib, FreeInodes: 9, Inodes: 10}, false, ""},
		{"many small files", Room{Free: 7 * gib, Size: 8 * gib, FreeInodes: 1, Inodes: 100}, false, "inodes"},
		{"a file system that counts no inodes", Room{Free: 7 * gib, Size: 8 * gib}, false, ""},
	} {
		if got := tt.room.Lacks(tt.was); got != tt.want {
			t.Errorf("%s lacks %q, want %q", tt.what, got, tt.want)
		}
	}
}

// The number of files counts if the disk has too few free inodes, and their size if it has too little space.
func TestPartOfAFullDisk(t *testing.T) {
	many, much := oci.Files{Bytes: 100, Inodes: 60}, oci.Files{Bytes: 600, Inodes: 1}
	if r := (Room{Free: 900, Size: 1000, FreeInodes: 1, Inodes: 100}); r.part(many) <= r.part(much) {
		t.Errorf("without inodes: %v of it is taken by many files, %v by a large one", r.part(many), r.part(much))
	}
	if r := (Room{Free: 1, Size: 1000, FreeInodes: 90, Inodes: 100}); r.part(many) >= r.part(much) {
		t.Errorf("without space: %v of it is taken by many files, %v by a large one", r.part(many), r.part(much))
	}
}
