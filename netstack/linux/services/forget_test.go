//go:build system

package services_test

import (
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
)

// Clients reuse the ports of their closed connections, also while the machine forgets a lost pod.
func TestForgettingAPodSparesNewConnectionsFromTheSamePorts(t *testing.T) {
	const firstPort, ports = 10000, 900
	w := newWorld(t, 3)
	w.Serve(1, 8080)

	// The second pod keeps its connections open. Conntrack takes a repeated FIN of one side for the close of both.
	var listener net.Listener
	check(t, w.In(w.Pods[2].Space, func() (err error) {
		listener, err = net.Listen("tcp", ":8080")
		return err
	}))
	defer listener.Close()

	connectAll := func(use func(net.Conn)) {
		check(t, w.In(w.Pods[0].Space, func() error {
			for i := range ports {
				dialer := net.Dialer{LocalAddr: &net.TCPAddr{Port: firstPort + i}, Timeout: 15 * patience}
				conn, err := dialer.Dial("tcp", at(w.service(1)).String())
				if err != nil {
					return err
				}
				use(conn)
			}
			return nil
		}))
	}

	w.sync(w.service(1, 1))
	connectAll(func(conn net.Conn) {
		io.Copy(io.Discard, conn)
		conn.Close()
	})

	w.sync(w.service(1, 2))
	var forgetting sync.WaitGroup
	forgetting.Go(func() {
		if _, err := w.table.Forget([]netip.Addr{w.Pods[1].Address}, false); err != nil {
			t.Errorf("forget the lost pod: %v", err)
		}
	})
	connectAll(func(conn net.Conn) { t.Cleanup(func() { conn.Close() }) })
	forgetting.Wait()

	w.sync(w.service(1, 1))
	if known, err := w.table.Forget([]netip.Addr{w.Pods[2].Address}, false); err != nil || known != ports {
		t.Errorf("the kernel knows %d of the new connections, %v; want all %d", known, err, ports)
	}
}
