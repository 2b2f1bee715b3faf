package outages

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/sim/lab"
)

// frame is the start of a request on a link.
type frame struct {
	at time.Time // when the tap read it, which is a little later than it was sent
	to string    // the hardware address of the next machine, or of a local pod
}

// tap records the requests that a lab's machine sends on, except on its loopback link.
type tap struct {
	socket *os.File
	done   chan error
	// sent has the frames of each request, by its path, in order. It belongs to the reader until done delivers.
	sent map[string][]frame
}

func openTap(l *lab.Lab, machine int) (*tap, error) {
	t := &tap{done: make(chan error), sent: map[string][]frame{}}
	all := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))

	err := l.Within(machine, func() error {
		fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, int(all))
		if err != nil {
			return err
		}
		t.socket = os.NewFile(uintptr(fd), "tap")
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 32<<20)
	})
	if err != nil {
		return nil, fmt.Errorf("watch the links of %s: %w", lab.Name(machine), err)
	}

	go func() { t.done <- t.read() }()
	return t, nil
}

func (t *tap) read() error {
	const loopback = "00:00:00:00:00:00"
	requestLine := regexp.MustCompile(`(/instance/[\w-]+) HTTP/1`)

	for buffer := make([]byte, 512); ; {
		n, err := t.socket.Read(buffer)
		if errors.Is(err, os.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}

		match := requestLine.FindSubmatch(buffer[:n])
		to := net.HardwareAddr(buffer[:6]).String()
		if match != nil && to != loopback {
			path := string(match[1])
			t.sent[path] = append(t.sent[path], frame{at: time.Now(), to: to})
		}
	}
}

// close returns the frames of each request, by its path.
func (t *tap) close() (map[string][]frame, error) {
	closeErr := t.socket.Close()
	readErr := <-t.done
	return t.sent, cmp.Or(readErr, closeErr)
}
