package shipping

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"
)

func TestMessagesKeepTheirLimitAndAllBytes(t *testing.T) {
	for _, text := range []string{"", "a", "😀", "a😀", "\x80"} {
		text = strings.Repeat(text, 20000)
		var parts []string
		for message := range (&syslog{}).messages(batchOf(text)) {
			_, part, _ := strings.Cut(string(message), " - ")
			if len(message) >= 8000 || utf8.ValidString(part) != utf8.ValidString(text) {
				t.Errorf("%.2q: a message has %d bytes, or a part of a character", text, len(message))
			}
			parts = append(parts, part)
		}
		if len(parts) == 0 || strings.Join(parts, "") != text {
			t.Errorf("%.2q: the %d parts differ from the line", text, len(parts))
		}
	}
}

func TestFramesEndWithANewlineThatTheyCount(t *testing.T) {
	ours, theirs := net.Pipe()
	s := &syslog{address: &url.URL{Scheme: "tcp"}, conn: ours}
	go func() { _ = errors.Join(s.write(t.Context(), batchOf("line")), ours.Close()) }() // a failure shows below

	frame, err := io.ReadAll(theirs)
	length, message, _ := strings.Cut(string(frame), " ")
	if err != nil || length != fmt.Sprint(len(message)) || !strings.HasSuffix(message, " line\n") {
		t.Errorf("the frame is %q: %v", frame, err)
	}
}

func TestDatagramsFitAReceiverThatReadsOnlyDuringPauses(t *testing.T) {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(t, err)
	defer socket.Close()
	raw, err := socket.(*net.UDPConn).SyscallConn()
	check(t, err)

	received, buffer := 0, make([]byte, 1)
	drain := func(context.Context, time.Duration) bool {
		return raw.Control(func(fd uintptr) {
			for _, err := syscall.Read(int(fd), buffer); err == nil; _, err = syscall.Read(int(fd), buffer) {
				received++
			}
		}) == nil
	}
	s := &syslog{address: &url.URL{Scheme: "udp", Host: socket.LocalAddr().String()}, pause: drain}
	defer s.close()

	lines := append(slices.Repeat([]string{"short"}, 5000), slices.Repeat([]string{strings.Repeat("long", 1900)}, 100)...)
	check(t, s.send(t.Context(), batchOf(lines...)))
	until(t, "all datagrams have arrived", func() bool { return drain(t.Context(), 0) && received == len(lines) })
}
