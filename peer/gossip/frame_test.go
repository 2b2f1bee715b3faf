package gossip

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"runtime"
	"testing"
)

func FuzzFrame(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{1, 0, 0, 0})
	f.Add([]byte{1, 0, 0, 3, 'a', 'b', 'c', 2, 0, 0, 0})
	f.Add([]byte{9, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, in []byte) {
		r := bufio.NewReader(bytes.NewReader(in))
		var out []byte
		for {
			fr, err := readFrame(r)
			if err != nil {
				// The frames read so far must encode to the input again.
				if !bytes.HasPrefix(in, out) {
					t.Fatalf("read %x as %x", in, out)
				}
				if errors.Is(err, io.EOF) && len(out) != len(in) {
					t.Fatalf("%d of %d bytes were swallowed", len(in)-len(out), len(in))
				}
				return
			}
			out = appendFrame(out, fr)
		}
	})
}

func TestFrameOverTheLimitIsRefused(t *testing.T) {
	for _, size := range []int{MaxFrame, MaxFrame + 1} {
		b := appendFrame(nil, frame{frameData, make([]byte, size)})
		f, err := readFrame(bufio.NewReader(bytes.NewReader(b)))
		if fits := size <= MaxFrame; fits != (err == nil) || fits && len(f.body) != size || !fits && !errors.Is(err, errFrameSize) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

// A header that announces a large body must not cost much memory if no body follows.
func TestAnnouncedSizeIsNotAllocated(t *testing.T) {
	header := appendFrame(nil, frame{frameData, make([]byte, MaxFrame)})[:headerSize]
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := readFrame(bufio.NewReader(bytes.NewReader(header)))
	runtime.ReadMemStats(&after)
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("cut frame: %v", err)
	}
	if used := after.TotalAlloc - before.TotalAlloc; used > MaxFrame/8 {
		t.Errorf("%d bytes were allocated for a header", used)
	}
}
