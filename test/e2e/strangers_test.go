//go:build system

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// A peer under attack by a host on its LAN needs at most half more memory than at rest. Meanwhile it admits a
// machine, and serves.
func TestStrangersCostLittle(t *testing.T) {
	takeCores(t)
	c := need(t)
	_, targets := c.serveWeb(t)
	g := c.guest(t)
	token := c.invite(t, 1)
	pid := c.lab.PID(1)
	idle := memory(t, pid, "VmRSS")
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil { // resets the peak
		t.Fatal(err)
	}

	load := startTraffic("the service", targets["service"].client, targets["service"].url)
	hold := c.attack(t)
	if a := g.join(t, token); a.code != 0 {
		t.Errorf("no machine can join: %v", a)
	}
	until(t, "the site answers", func() bool {
		_, err := get(targets["site"].client, targets["site"].url)
		return err == nil
	})
	load.end(t)
	t.Logf("%d connections are still open", hold())
	if peak := memory(t, pid, "VmHWM"); peak > idle*3/2 {
		t.Errorf("the peer needs %d kB under attack, and %d kB at rest", peak, idle)
	}
}

// memory returns a figure of a process's memory in kB.
func memory(t *testing.T, pid int, figure string) (kB int) {
	t.Helper()
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(raw), figure+":")
	if _, err := fmt.Sscan(rest, &kB); err != nil {
		t.Fatal(err)
	}
	return kB
}

// attack sends invalid and incomplete requests to machine 1, and keeps its connections open until the test ends. hold returns
// how many of them the machine has not closed.
func (c *cluster) attack(t *testing.T) (hold func() int) {
	t.Helper()
	junk := make([]byte, 1400)
	for i := range junk {
		junk[i] = byte(rand.Uint32())
	}
	hello := append([]byte{22, 3, 1, 0x10, 0, 1, 0, 0xea, 0x60}, make([]byte, 4000)...)
	header := "GET / HTTP/1.1\r\nHost: shop.example.com\r\nX-Long: " + strings.Repeat("x", 30_000)
	var mu sync.Mutex
	var open []net.Conn
	t.Cleanup(func() {
		for _, conn := range open {
			conn.Close()
		}
	})
	send := func(network string, port uint16, data string) {
		to := netip.AddrPortFrom(c.lab.Address(1), port).String()
		err := c.lab.Within(guestNumber, func() error {
			conn, err := net.DialTimeout(network, to, time.Second)
			if err != nil {
				return nil // the machine may refuse it
			}
			_, _ = conn.Write([]byte(data)) // the machine may close it
			if network == "udp" {
				return conn.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			open = append(open, conn)
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	var senders sync.WaitGroup
	for range 8 {
		senders.Go(func() {
			for range 100 {
				send("tcp", 7947, "")
				send("tcp", 7947, string(hello))
				send("tcp", 7947, string(junk))
				send("tcp", 80, header)
				send("tcp", 80, "POST / HTTP/1.1\r\nHost: shop.example.com\r\nContent-Length: 1000000\r\n\r\n"+string(junk))
				for range 20 {
					send("udp", 7946, string(junk))
				}
			}
		})
	}
	senders.Wait()
	return func() (n int) {
		for _, conn := range open {
			_ = conn.SetReadDeadline(time.Now().Add(time.Millisecond))
			if _, err := conn.Read(make([]byte, 1)); err != nil && strings.Contains(err.Error(), "timeout") {
				n++
			}
		}
		return n
	}
}
