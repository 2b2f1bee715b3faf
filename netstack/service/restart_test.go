package service

import (
	"net/netip"
	"testing"
)

func TestAServiceRestartsOnlyIfNoPodServesAndOneIsOnItsWay(t *testing.T) {
	pod := func(name string, change func(*Pod)) Pod {
		p := samplePod("shop/"+name, "m1", 1, false)
		p.Wanted = true
		change(&p)
		return p
	}
	starts := pod("a", func(*Pod) {})
	serves := pod("b", func(p *Pod) { p.Serving = true })
	crashed := pod("c", func(p *Pod) { p.Down = true })
	stopped := pod("d", func(p *Pod) { p.Wanted = false })
	unplaced := pod("e", func(p *Pod) { p.Address = netip.Addr{} })

	for _, tt := range []struct {
		name                string
		pods                []Pod
		restarting, stopped bool
	}{
		{"one pod restarts", []Pod{starts}, true, false},
		{"another has crashed", []Pod{starts, crashed}, true, false},
		{"another serves", []Pod{starts, serves}, false, false},
		{"one has crashed, and one fits nowhere", []Pod{crashed, unplaced}, false, false},
		{"one pod is stopped", []Pod{stopped}, false, true},
		{"no pod", nil, false, true},
	} {
		d := NewDirectory()
		d.Update(Change{Machines: []Machine{{Name: "m1"}}, Services: []Spec{sampleSpec("shop/web")}, Pods: tt.pods})
		if s, _ := d.Service(key("Service", "shop/web")); s.Restarting != tt.restarting || s.Stopped != tt.stopped {
			t.Errorf("%s: restarting is %t and stopped %t, want %t and %t", tt.name, s.Restarting, s.Stopped, tt.restarting, tt.stopped)
		}
	}
}
