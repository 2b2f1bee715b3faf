package standby

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/dns"
)

// A message is one byte with some files. The standby sends one, with the sockets that it holds, if any. The peer then sends
// heartbeats without files, and updates with all of these:
const (
	fileUDP = iota
	fileTCP
	fileNetwork  // the machine's network namespace
	fileSnapshot // a file in memory, which never changes
	updateFiles

	socketFiles = fileTCP + 1
)

const (
	network = "unixpacket"
	// heartbeat is the interval of the peer's messages. After silence without one, the peer counts as hung.
	heartbeat, silence = time.Second, 2500 * time.Millisecond
)

// files are the files of a message. Their descriptors don't block, and os.File.Fd leaves them so, since os.NewFile has made them.
type files []*os.File

func (f files) close() {
	for _, file := range f {
		file.Close()
	}
}

func (f files) send(conn *net.UnixConn) error {
	var fds []int
	for _, file := range f {
		fds = append(fds, int(file.Fd()))
	}

	_ = conn.SetWriteDeadline(time.Now().Add(heartbeat)) // if it is closed, the write fails too
	_, _, err := conn.WriteMsgUnix([]byte{0}, unix.UnixRights(fds...), nil)
	return err
}

// receive returns the files of the next message. After [silence], the error is os.ErrDeadlineExceeded.
func receive(conn *net.UnixConn) (got files, err error) {
	_ = conn.SetReadDeadline(time.Now().Add(silence)) // if it is closed, the read fails too
	control := make([]byte, unix.CmsgSpace(4*updateFiles))
	_, size, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, err
	}

	messages, err := unix.ParseSocketControlMessage(control[:size])
	for _, message := range messages {
		fds, _ := unix.ParseUnixRights(&message) // the socket gets no other messages
		for _, fd := range fds {
			got = append(got, os.NewFile(uintptr(fd), "names"))
		}
	}
	return got, err
}

// serve answers queries on the sockets until the context ends. The files stay open.
func (f files) serve(ctx context.Context, server *dns.Server) error {
	udp, err := net.FilePacketConn(f[fileUDP])
	if err != nil {
		return err
	}
	tcp, err := net.FileListener(f[fileTCP])
	if err != nil {
		return errors.Join(err, udp.Close())
	}
	return server.Serve(ctx, udp, tcp)
}

// listen opens the sockets of a name server.
func listen(ctx context.Context, server *dns.Server) (sockets files, err error) {
	udp, tcp, err := server.Listen(ctx)
	if err != nil {
		return nil, err
	}
	defer udp.Close()
	defer tcp.Close()

	for _, socket := range []syscall.Conn{udp.(syscall.Conn), tcp.(syscall.Conn)} {
		file, err := duplicate(socket)
		if err != nil {
			sockets.close()
			return nil, err
		}
		sockets = append(sockets, file)
	}
	return sockets, nil
}

func duplicate(socket syscall.Conn) (*os.File, error) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}

	var second int
	closed := raw.Control(func(fd uintptr) { second, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err := errors.Join(closed, err); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(second), "names"), nil
}
