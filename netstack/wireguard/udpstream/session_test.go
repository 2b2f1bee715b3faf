package udpstream

import (
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"starling.dev/starling/internal/syncs"
)

// Only an end that awaits an acknowledgement has a deadline. So none would notice a needless one that blocks the writer.
func TestEachCountIsAcknowledgedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		s := newSession(Conn{Conn: near}, true)
		go func() {
			_ = s.write(newQueue())
			near.Close()
		}()
		go func() {
			for range 2 { // both datagrams arrive before the acknowledgement is due
				s.received.Add(1)
				syncs.Signal(s.arrived)
				syncs.After(t.Context(), ackDelay/4)
			}
			syncs.After(t.Context(), deadAfter)
			s.end(io.EOF)
		}()

		got, err := io.ReadAll(far)
		check(t, err)
		if want := []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 2}; !bytes.Equal(got, want) {
			t.Errorf("wrote %v, want %v", got, want)
		}
	})
}
