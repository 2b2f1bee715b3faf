package checks

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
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

func TestUnansweredConnectionsNameOtherMachinesOnly(t *testing.T) {
	pod := func(name, address, machine string) service.Pod {
		key := api.Key{Kind: "Pod", Namespace: "shop", Name: name}
		return service.Pod{Key: key, Address: netip.MustParseAddr(address), Machine: machine, Serving: true, Labels: map[string]string{"a": "b"}}
	}
	client, address := pod("web", "fd00::1", "m1"), netip.MustParseAddr("fd00::9")
	directory := service.NewDirectory()
	directory.Update(service.Change{
		Pods:     []service.Pod{client, pod("db-0", "fd00::2", "m1"), pod("db-1", "fd00::3", "m2")},
		Services: []service.Spec{{Key: api.Key{Kind: "Service", Namespace: "shop", Name: "db"}, Address: address, Select: client.Labels}},
	})

	for to, want := range map[string][]string{"fd00::2": nil, "fd00::3": {"m2"}, "fd00::9": {"m2"}, "192.0.2.7": nil} {
		if got := otherMachinesAt(directory, client.Key, netip.MustParseAddr(to)); !slices.Equal(got, want) {
			t.Errorf("%s is on %v, want %v", to, got, want)
		}
	}
}

func TestUnansweredConnectionsNameAnOverlappingLink(t *testing.T) {
	subnets := []Subnet{{netip.MustParsePrefix("172.18.0.1/16"), "br0", false}, {netip.MustParsePrefix("172.18.5.1/24"), "eth0", true}}
	for to, want := range map[string]string{"172.18.0.10:80": "br0", "172.18.5.10:80": "", "172.18.0.1:80": "", "192.0.2.7:80": ""} {
		b, dialing := newBox(time.Hour), &fakeDialing{waiting: []netip.AddrPort{netip.MustParseAddrPort(to)}}
		b.Dialing = dialing
		check := Unanswered{Now: func() time.Time { return b.now }, Directory: service.NewDirectory()}
		check.Subnets = func() []Subnet { return subnets }
		reads(t, check.Check([]Container{b.Container}))

		dialing.repeated = minRepeats
		if f := check.Check([]Container{b.Container})[0]; f.GetFigures()["link"] != want {
			t.Errorf("%s: got %v, want the link %q", to, f, want)
		}
	}
}
