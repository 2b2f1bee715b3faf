package forward

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"
)

func socketPair(t *testing.T) (ours net.Conn, theirs *raw) {
	backend := newScript(t)
	_, ours, err := backendAt(backend).dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ours.Close() })
	return ours, backend.accept()
}

func TestAWriteLargerThanTheSocketArrivesWhole(t *testing.T) {
	ours, theirs := socketPair(t)
	sent := make([]byte, 8<<20)
	rand.Read(sent)

	go func() {
		defer ours.Close()
		if n, err := ours.Write(sent); n != len(sent) || err != nil {
			t.Errorf("wrote %d of %d bytes: %v", n, len(sent), err)
		}
	}()
	if got, err := io.ReadAll(theirs); !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes arrived, or other ones: %v", len(got), len(sent), err)
	}
}

func TestAFailedWriteSaysWhy(t *testing.T) {
	for want, cause := range map[error]func(ours, theirs net.Conn){
		os.ErrDeadlineExceeded: func(ours, _ net.Conn) { _ = ours.SetWriteDeadline(time.Unix(1, 0)) },
		net.ErrClosed:          func(ours, _ net.Conn) { ours.Close() },
		syscall.ECONNRESET:     func(_, theirs net.Conn) { theirs.Close() }, // with unread bytes
	} {
		ours, theirs := socketPair(t)
		go func() {
			_, _ = theirs.Read(make([]byte, 1)) // the write has begun
			cause(ours, theirs.Conn)
		}()

		const size = 8 << 20
		n, err := ours.Write(make([]byte, size))
		if _, isNet := errors.AsType[*net.OpError](err); !isNet || !errors.Is(err, want) || n == 0 || n == size {
			t.Errorf("got %v after %d bytes, want %v after some", err, n, want)
		}
	}
}

// threadReads returns the number of reads by the calling thread, including the one or two that this takes.
func threadReads(t *testing.T) int {
	counters, err := os.ReadFile("/proc/thread-self/io")
	if err != nil {
		t.Skip("the kernel counts no reads:", err)
	}
	n, _ := strconv.Atoi(string(regexp.MustCompile(`syscr: (\d+)`).FindSubmatch(counters)[1]))
	return n
}

// One read shows that the idle connection is silent, and one gets the response.
func TestARequestReadsTwiceFromItsBackend(t *testing.T) {
	to := backendAt(serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }).Listener)
	var client Client
	exchange := func() {
		response, err := client.Send(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil), to, 0)
		if err != nil || response.Relay() != nil {
			t.Fatal("the request has failed:", err)
		}
	}
	exchange()

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	const requests, slack = 200, 20 // for the counting itself, and for a rare wake-up without cause
	before := threadReads(t)
	for range requests {
		exchange()
	}
	if got := threadReads(t) - before; got > 2*requests+slack {
		t.Errorf("%d requests took %d reads, want two each", requests, got)
	}
}
