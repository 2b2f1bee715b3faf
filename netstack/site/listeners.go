package site

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// errReplaced means that another server has taken the listeners.
var errReplaced = errors.New("another process serves the sites now")

// listeners are the sockets for HTTP and HTTPS. A server passes them to its successor over a Unix socket. They
// stay open all the time, so the kernel refuses no connection.
type listeners [2]net.Listener

func (l listeners) close() {
	for _, one := range l {
		if one != nil {
			one.Close()
		}
	}
}

// listen takes the listeners of the previous server, or opens new ones.
func listen(cfg Config) (l listeners, err error) {
	if l, err = inherit(cfg.Socket); err == nil {
		return l, nil
	}
	l.close()
	Stop(cfg.Socket) // in case it hangs
	if l[0], err = net.Listen("tcp", cfg.HTTP.String()); err != nil {
		return l, fmt.Errorf("listen for HTTP: %w", err)
	}
	if l[1], err = net.Listen("tcp", cfg.HTTPS.String()); err != nil {
		l.close()
		return l, fmt.Errorf("listen for HTTPS: %w", err)
	}
	return l, nil
}

func inherit(socket string) (l listeners, err error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return l, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(takeTime))
	for i := range l {
		if l[i], err = receive(conn); err != nil {
			break
		}
	}
	return l, err
}

func receive(conn *net.UnixConn) (net.Listener, error) {
	control := make([]byte, syscall.CmsgSpace(4))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, err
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

// offer waits for a successor at a door, and returns errReplaced when it has sent the listeners. It closes the door.
// Only a process of the user owner gets them.
func (l listeners) offer(ctx context.Context, door *net.UnixListener, owner int) error {
	defer door.Close()
	defer context.AfterFunc(ctx, func() { door.Close() })()
	for {
		conn, err := door.AcceptUnix()
		if err != nil {
			return ignoreClosed(err)
		}
		other, err := credentials(conn)
		sent := err == nil && int(other.Uid) == owner && send(conn, l[0]) == nil && send(conn, l[1]) == nil
		conn.Close()
		if sent {
			return errReplaced
		}
	}
}

func send(conn *net.UnixConn, l net.Listener) error {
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
