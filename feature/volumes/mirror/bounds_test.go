package mirror

import (
	"bytes"
	"encoding/gob"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

var rootDir = File{Path: ".", Mode: unix.S_IFDIR | 0o700}

// streamOf returns the stream with some messages.
func streamOf(t testing.TB, messages ...any) []byte {
	var b bytes.Buffer
	out := gob.NewEncoder(&b)
	for _, m := range messages {
		if err := out.Encode(m); err != nil {
			t.Fatal(err)
		}
	}
	return b.Bytes()
}

// allocated returns the bytes that a function allocates.
func allocated(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// withCount changes the number of entries that the only map of a stream announces. It has one entry, whose key is "k".
func withCount(stream []byte, count int) []byte {
	return bytes.Replace(stream, []byte("\x01\x01k\x03abc"), []byte{0xfd, byte(count >> 16), byte(count >> 8), byte(count), 1, 'k', 0}, 1)
}

// buffers is the memory that either end of a round may take for itself.
const buffers = 6 * segment

func TestSenderCannotExhaustMemory(t *testing.T) {
	file := File{Path: "f", Mode: unix.S_IFREG, Size: 1 << 30, Holes: []Hole{{0, 1 << 30}}}
	for name, stream := range map[string][]byte{
		"empty files":    streamOf(t, make([]File, 200_000)),
		"empty holes":    streamOf(t, []File{rootDir, {Path: "f", Mode: unix.S_IFREG, Holes: make([]Hole, 1<<20)}}),
		"a false count":  withCount(streamOf(t, []File{{Path: ".", Mode: unix.S_IFDIR, Attrs: map[string]string{"k": "abc"}}}), 1<<20),
		"a long path":    streamOf(t, []File{rootDir, {Path: strings.Repeat("x", 8<<20), Mode: unix.S_IFREG}}),
		"a large patch":  streamOf(t, []File{rootDir, file}, patch{File: 1, Data: make([]byte, 8<<20)}, patch{End: true}),
		"a false length": {0xfc, 0x40, 0, 0, 0},
	} {
		var err error
		to := &Target{Dir: t.TempDir()}
		took := allocated(func() { err = to.Receive(bytes.NewReader(stream), io.Discard, func() {}, "") })
		if err == nil || took > buffers {
			t.Errorf("%s: %d bytes made the receiver allocate %d: %.80v", name, len(stream), took, err)
		}
	}
}

func TestReceiverCannotExhaustMemory(t *testing.T) {
	from := t.TempDir()
	if err := os.WriteFile(from+"/f", []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	files, _ := Scan(from)
	for name, stream := range map[string][]byte{
		"many files":   streamOf(t, wanted{Files: make([]int, 2<<20)}),
		"a file twice": streamOf(t, wanted{Files: []int{1, 1}}, make([]byte, hashSize), make([]byte, hashSize)),
		"many hashes":  streamOf(t, wanted{Files: []int{1}}, make([]byte, 8<<20)),
	} {
		var err error
		source := Source{Dir: from, Files: files, Progress: func(int64, int64) {}}
		took := allocated(func() { err = Send(bytes.NewReader(stream), io.Discard, source) })
		if err == nil || took > buffers {
			t.Errorf("%s: %d bytes made the sender allocate %d: %v", name, len(stream), took, err)
		}
	}
}

// The receiver remembers each vanished file, and writes each patch to its journal.
func TestPatchesCannotBeRepeated(t *testing.T) {
	files := []File{rootDir, {Path: "f", Mode: unix.S_IFREG, Size: 10}}
	for _, p := range []patch{{File: 1, Vanished: true}, {File: 1}, {File: 1, Data: []byte("x")}} {
		for _, journal := range []string{"", t.TempDir() + "/journal"} {
			stream := streamOf(t, files, p, p, patch{End: true})
			if (&Target{Dir: t.TempDir()}).Receive(bytes.NewReader(stream), io.Discard, func() {}, journal) == nil {
				t.Errorf("accepted %+v twice, with the journal %q", p, journal)
			}
		}
	}
}
