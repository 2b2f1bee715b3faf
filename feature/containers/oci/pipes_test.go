package oci

import (
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyAFewBusyPipesGrow(t *testing.T) {
	budget := make(pipeBudget, 1)
	carry := func(bytes int) (pipe *growingPipe, grown bool) {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		go func() {
			defer w.Close()
			_, _ = w.Write(make([]byte, bytes))
		}()

		pipe = &growingPipe{file: r, budget: budget}
		if n, err := io.Copy(io.Discard, pipe); err != nil || n != int64(bytes) {
			t.Fatal(n, err)
		}
		size, _ := unix.FcntlInt(r.Fd(), unix.F_GETPIPE_SZ, 0)
		return pipe, size == largePipe
	}

	_, quiet := carry(largePipe - 1)
	pipe, first := carry(largePipe)
	_, second := carry(largePipe)
	pipe.release()
	_, third := carry(largePipe)
	if quiet || !first || second || !third {
		t.Errorf("grown: a quiet one %v, the first %v, one beyond the budget %v, one after a release %v", quiet, first, second, third)
	}
}
