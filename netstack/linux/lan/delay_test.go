package lan

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestFramesAreDelayedEquallyAndStayInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay, gap, count = 40 * time.Millisecond, time.Millisecond, 100
		sender, in := net.Pipe()
		out, receiver := net.Pipe()
		ended := make(chan error)
		go func() { ended <- copyFrames(out, in, delay) }()

		start := time.Now()
		go func() {
			defer sender.Close()
			for i := range byte(count) {
				sender.Write([]byte{i})
				<-time.After(gap)
			}
		}()

		frame := make([]byte, 8)
		for i := range count {
			size, err := receiver.Read(frame)
			at, want := time.Since(start), delay+time.Duration(i)*gap
			if err != nil || size != 1 || int(frame[0]) != i || at != want {
				t.Errorf("got %v after %s (%v), want [%d] after %s", frame[:size], at, err, i, want)
			}
		}
		if err := <-ended; !errors.Is(err, io.EOF) {
			t.Errorf("ended with %v", err)
		}
	})
}
