package checks

import (
	"net/netip"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/netstack/service"
)

type fakeDialing struct {
	repeated uint64
	waiting  []netip.AddrPort
}

func (d *fakeDialing) RepeatedSYNs() uint64         { return d.repeated }
func (d *fakeDialing) Unanswered() []netip.AddrPort { return d.waiting }

func TestConnectionsWithoutAnAnswer(t *testing.T) {
	b, dialing := newBox(time.Hour), &fakeDialing{}
	b.Dialing = dialing
	check := Unanswered{Now: func() time.Time { return b.now }, Directory: service.NewDirectory()}
	after := func(repeated uint64, silent int) []*apiv1.Finding {
		b.pass(30 * time.Second)
		dialing.repeated, dialing.waiting = dialing.repeated+repeated, nil
		for port := range silent {
			dialing.waiting = append(dialing.waiting, netip.AddrPortFrom(netip.MustParseAddr("192.0.2.7"), uint16(25+port)))
		}
		return check.Check([]Container{b.Container})
	}
	const reported = "warning: pod/web-0: container app is in a pod whose connections to 192.0.2.7:25 get no answer. " +
		"Check that the server is up, that no firewall drops the packets, and the address in the program's own settings."

	reads(t, after(100, 1)) // before the first look
	reads(t, after(minRepeats-1, 1))
	reads(t, after(1, 1), reported)
	reads(t, after(50, 0), reported) // a server's own repetitions
	reads(t, after(50, 0))
	reads(t, after(1, 1)) // a new series
	reads(t, after(100, maxSilent+1))
}
