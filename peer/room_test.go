package peer

import (
	"strings"
	"testing"
	"time"
)

func TestVolumesFindTheMachineWithRoom(t *testing.T) {
	const two = "  containers: {app: {image: localhost/hello:1, mounts: {a: {path: /a}, b: {path: /b}}}}\n  volumes: {a: {size: 1Gi}, b: {size: 1Gi}}\n"
	for i := range 8 {
		c := withDatabase(t, 3, pod(t, "web", two))
		home := c.machines()
		others := strings.Fields(strings.Replace("m1 m2 m3", home, "", 1))
		c.named(others[i%2]).host.disk.Full = true
		if i >= 4 { // at first, no machine has room
			c.drain(others[1-i%2])
		}
		if i%4 < 2 {
			c.drain(home)
		} else {
			c.write(1, pod(t, "web", strings.ReplaceAll(two, "1Gi", "1Gi, copies: 1")))
		}
		if c.run(3 * time.Second); i == 4 || i == 6 {
			c.resume(others[1-i%2])
		} else if i > 4 {
			c.named(others[i%2]).host.disk.Full = false
			others[0], others[1] = others[1], others[0]
			c.run(20 * time.Second)
		}
		c.data("web-a")
		if v, _ := c.volume("web-b"); v.Wants(others[i%2]) || !v.Wants(others[1-i%2]) {
			t.Errorf("%d: %v", i, v.Status)
		}
	}
}
