package wireguard

import (
	"testing"
	"testing/synctest"
	"time"
)

// A sample from the middle of a watch's own move must not end its pause, or vain moves would never slow down.
func TestPauseEndsOnlyIfTheTunnelIsStillAstray(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &Device{now: time.Now}
		d.steering = newSteering(d)
		w := &watch{
			steering: d.steering, device: d, machine: "m2", ctx: t.Context(), changed: make(chan struct{}, 1), astray: make(chan struct{}, 1),
		}
		d.steering.watches["m2"] = w

		for _, still := range []bool{false, true} {
			d.steering.review([]Tunnel{{Peer: Peer{Machine: "m2"}, Forwarded: true}})
			d.sample = sample{[]Tunnel{{Peer: Peer{Machine: "m2"}, Forwarded: still}}, d.now()}
			if ended := w.awaitChange(recheckMin); ended != still {
				t.Errorf("still astray: %t, but the pause has ended early: %t", still, ended)
			}
		}
	})
}
