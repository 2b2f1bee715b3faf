package remote

import (
	"bytes"
	"io"
	"net"
	"os/exec"
	"testing"
)

func TestAConnectionEndsWithItsCommandAndBack(t *testing.T) {
	starts := map[string]func(*exec.Cmd) (net.Conn, error){"this system": startConnected, "pipes": startPiped}
	for name, start := range starts {
		t.Run(name, func(t *testing.T) {
			sent := bytes.Repeat([]byte("starling"), 1<<17)
			head := exec.CommandContext(t.Context(), "head", "-c", "1048576")
			conn, err := start(head)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			go conn.Write(sent)
			go head.Wait()
			if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, sent) {
				t.Errorf("%d of %d bytes came back: %v", len(got), len(sent), err)
			}

			cat := exec.CommandContext(t.Context(), "cat")
			second, err := start(cat)
			if err != nil {
				t.Fatal(err)
			}
			second.Close()
			if err := cat.Wait(); err != nil {
				t.Errorf("after the connection was closed: %v", err)
			}

			if _, err := start(exec.Command("/no/such/program")); err == nil {
				t.Error("a missing program was started")
			}
		})
	}
}
