package sites

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"starling.dev/starling/internal/syncs"
)

var (
	// errReplaced means that another server has taken the listeners.
	errReplaced = errors.New("another process serves the sites now")
	errNoPort   = errors.New("neither port can be opened")
	errPortFree = errors.New("a port that was in use is free now")
)

// listeners are the sockets for HTTP and HTTPS. A server passes them to its successor over a Unix socket. They
// stay open all the time, so the kernel refuses no connection. One of them is nil while another program has its port.
type listeners [2]net.Listener

func (l listeners) close() {
	for _, one := range l {
		if one != nil {
			one.Close()
		}
	}
}

// portError says why one of the ports can't be opened.
type portError struct {
	protocol string
	address  netip.AddrPort
	err      error
}

func (e *portError) Error() string { return fmt.Sprintf("listen for %s: %v", e.protocol, e.err) }
func (e *portError) Unwrap() error { return e.err }

// listen takes the listeners of the previous server, and opens those that it lacks. If one port can't be opened, it returns the other
// and a *portError. If neither can, the error is errNoPort. attach receives the connection to the previous server.
func listen(cfg Config, attach func(net.Conn)) (listeners, error) {
	l, err := inherit(cfg.Socket, attach)
	if err != nil {
		l.close()
		l = listeners{}
		Stop(cfg.Socket) // in case it hangs
	}

	var missing []error
	for i, port := range []portError{{protocol: "HTTP", address: cfg.HTTP}, {protocol: "HTTPS", address: cfg.HTTPS}} {
		if l[i] != nil {
			continue
		}
		if l[i], port.err = net.Listen("tcp", port.address.String()); port.err != nil {
			missing = append(missing, &port)
		}
	}
	if len(missing) == len(l) {
		return l, fmt.Errorf("%w: %w; %w", errNoPort, missing[0], missing[1])
	}
	return l, errors.Join(missing...)
}

// isFree reports whether a port can be opened.
func isFree(address netip.AddrPort) bool {
	l, err := net.Listen("tcp", address.String())
	if err == nil {
		l.Close()
	}
	return err == nil
}

// awaitPort returns errPortFree when a port can be opened, or nil when the context ends.
func awaitPort(ctx context.Context, address netip.AddrPort) error {
	for syncs.After(ctx, listenAgain) {
		if isFree(address) {
			return errPortFree
		}
	}
	return nil
}

func inherit(socket string, attach func(net.Conn)) (l listeners, err error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return l, err
	}
	_ = conn.SetDeadline(time.Now().Add(takeTime))
	for i := range l {
		if l[i], err = receive(conn); err != nil {
			conn.Close()
			return l, err
		}
	}
	attach(conn)
	return l, nil
}

func receive(conn *net.UnixConn) (net.Listener, error) {
	control := make([]byte, syscall.CmsgSpace(4))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, nil // the previous server lacks this port
	}
	messages, err := syscall.ParseSocketControlMessage(control[:n])
	if err != nil || len(messages) != 1 {
		return nil, errors.New("the message has no socket")
	}
	fds, err := syscall.ParseUnixRights(&messages[0])
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fds[0]), "listener")
	defer file.Close()
	return net.FileListener(file)
}

// openDoor listens at socket for a successor.
func openDoor(socket string) (*net.UnixListener, error) {
	_ = os.MkdirAll(filepath.Dir(socket), 0o755) // listening reports the problem
	_ = os.Remove(socket)
	door, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		return nil, fmt.Errorf("listen for the next process that serves sites: %w", err)
	}
	door.SetUnlinkOnClose(false) // the name may be the successor's by then
	return door, nil
}

// offer waits for a successor at a door, and returns its connection and errReplaced when it has sent the listeners.
// It closes the door. Only a process of the user owner gets them.
func (l listeners) offer(ctx context.Context, door *net.UnixListener, owner int) (net.Conn, error) {
	defer door.Close()
	defer context.AfterFunc(ctx, func() { door.Close() })()
	for {
		conn, err := door.AcceptUnix()
		if err != nil {
			return nil, ignoreClosed(err)
		}
		other, err := credentials(conn)
		sent := err == nil && int(other.Uid) == owner && send(conn, l[0]) == nil && send(conn, l[1]) == nil
		if sent {
			return conn, errReplaced
		}
		conn.Close()
	}
}

func send(conn *net.UnixConn, l net.Listener) error {
	if l == nil {
		_, err := conn.Write([]byte{0})
		return err
	}
	return control(l.(syscall.Conn), func(fd int) error {
		_, _, err := conn.WriteMsgUnix([]byte{0}, syscall.UnixRights(fd), nil)
		return err
	})
}

// credentials identifies the process at the other end of a connection.
func credentials(conn *net.UnixConn) (other *syscall.Ucred, err error) {
	err = control(conn, func(fd int) (err error) {
		other, err = syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED)
		return err
	})
	return other, err
}

func control(c syscall.Conn, do func(fd int) error) (failed error) {
	raw, err := c.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { failed = do(int(fd)) })
	}
	return errors.Join(err, failed)
}

// Socket returns the Unix socket of the process that serves sites for the peer at peerSocket.
func Socket(peerSocket string) string { return peerSocket + ".sites" }

// Stop kills the process that serves sites at a socket, if one runs, and removes the socket.
func Stop(socket string) {
	defer os.Remove(socket)
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return
	}
	defer conn.Close()
	if other, err := credentials(conn); err == nil && other.Pid > 0 {
		_ = syscall.Kill(int(other.Pid), syscall.SIGKILL) // it may just have ended
	}
}
