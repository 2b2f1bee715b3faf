//go:build system

package services_test

import (
	"context"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"starling.dev/starling/netstack/service"
)

// toPorts returns the forward of a service to some ports of pod 1.
func (w *world) toPorts(ports ...uint16) []service.Forward {
	forwards := w.service(1, 1).Forwards()
	forwards[0].Endpoints = nil
	for _, port := range ports {
		forwards[0].Endpoints = append(forwards[0].Endpoints, netip.AddrPortFrom(w.Pods[1].Address, port))
	}
	return forwards
}

// numbered lists the ports of the endpoints in the kernel, in the order of their numbers.
func (w *world) numbered() string {
	var ports []string
	for _, m := range regexp.MustCompile(` \. 80 : \S+ \. (\d+)`).FindAllStringSubmatch(w.ruleset(), -1) {
		ports = append(ports, m[1])
	}
	return strings.Join(ports, " ")
}

func TestEndpointsKeepTheirNumbers(t *testing.T) {
	w := newWorld(t, 2)
	w.sync()
	for _, step := range []struct {
		name     string
		ports    []uint16
		affinity bool
		want     string
	}{
		{"the first ones", []uint16{2, 3, 4}, false, "2 3 4"},
		{"one joins", []uint16{1, 2, 3, 4}, false, "2 3 4 1"},
		{"one leaves", []uint16{1, 2, 4}, false, "2 1 4"},
		{"one is listed twice", []uint16{1, 1, 2, 4}, false, "2 1 4 1"},
		{"one is replaced", []uint16{1, 2, 4, 5}, false, "2 1 4 5"},
		{"with affinity, all machines have the same order", []uint16{1, 2, 4, 5}, true, "1 2 4 5"},
	} {
		forwards := w.toPorts(step.ports...)
		forwards[0].Affinity = step.affinity
		given := slices.Clone(forwards[0].Endpoints)

		check(t, w.table.Update(forwards, nil))
		if got := w.numbered(); got != step.want {
			t.Errorf("%s: the endpoints are %q, want %q", step.name, got, step.want)
		}
		if !slices.Equal(given, forwards[0].Endpoints) {
			t.Errorf("%s: the caller's list was changed", step.name)
		}
	}
}

func TestAGrowingServiceLeavesFewRulesBehind(t *testing.T) {
	const size, mostClasses = 60, 18
	w := newWorld(t, 3)
	w.Serve(1, 8080)
	w.Serve(2, 8080)
	other := w.service(2, 2)
	both := []service.Service{w.service(1, 1), other}
	w.sync(both...)

	var client sync.WaitGroup
	connecting, stop := context.WithCancel(t.Context())
	defer client.Wait()
	defer stop()
	client.Go(func() {
		for i := 0; connecting.Err() == nil; i++ {
			s := both[i%len(both)]
			if _, _, err := w.Ask(w.Pods[0].Space, at(s)); err != nil {
				t.Errorf("%s during a change: %v", s.Key, err)
				return
			}
		}
	})

	var forwards []service.Forward
	for n := 1; n <= size; n++ {
		forwards = w.toPorts(slices.Repeat([]uint16{8080}, n)...)
		check(t, w.table.Update(forwards, nil))
		if name, _, err := w.Ask(w.Pods[0].Space, at(w.service(1))); err != nil || name != "pod1" {
			t.Fatalf("with %d endpoints, the service is answered by %q, %v", n, name, err)
		}
	}
	for _, part := range []string{"goto any-", "chain any-", "set any-"} {
		if n := strings.Count(w.ruleset(), part); n > mostClasses {
			t.Errorf("the table has %q %d times", part, n)
		}
	}

	w.open() // as a restarted peer does
	check(t, w.table.Sync(t.Context(), append(forwards, other.Forwards()...), w.Addresses()))
	if n := w.table.Writes(); n != 0 {
		t.Errorf("the table was written %d times after a restart", n)
	}

	check(t, w.table.Update(w.toPorts(8080, 8080), nil))
	if _, _, err := w.Ask(w.Pods[0].Space, at(w.service(1))); err != nil {
		t.Errorf("with a size whose class was removed: %v", err)
	}
}

func TestAServiceWithThousandsOfEndpoints(t *testing.T) {
	w := newWorld(t, 2)
	w.Serve(1, 8080)
	w.sync()
	for _, size := range []int{1000, 2000, 3} {
		if err := w.table.Update(w.toPorts(slices.Repeat([]uint16{8080}, size)...), nil); err != nil {
			t.Fatalf("%d endpoints: %.300v", size, err)
		}
		for range 30 {
			if _, _, err := w.Ask(w.Pods[0].Space, at(w.service(1))); err != nil {
				t.Fatalf("%d endpoints: %v", size, err)
			}
		}
	}
}

func TestALargeClassOfAnEarlierReleaseIsWrittenAgain(t *testing.T) {
	w := newWorld(t, 2)
	w.Serve(1, 8080)
	forwards := w.toPorts(slices.Repeat([]uint16{8080}, 1400)...)
	check(t, w.table.Sync(t.Context(), forwards, w.Addresses()))
	w.Sh(`table='ip6 starling-services' comment='comment "one of 1400 pods at random"'
		nft "flush chain $table classes; add rule $table classes ip6 daddr . meta l4proto . th dport @any-1400 goto any-1400 $comment"
		nft "flush chain $table any-1400; add rule $table any-1400 numgen random mod 1400 vmap { 0 : goto number-0 } $comment"`)

	w.open()
	check(t, w.table.Sync(t.Context(), forwards, w.Addresses()))
	if _, _, err := w.Ask(w.Pods[0].Space, at(w.service(1))); err != nil {
		t.Error(err)
	}

	w.open()
	check(t, w.table.Sync(t.Context(), forwards, w.Addresses()))
	if n := w.table.Writes(); n != 0 {
		t.Errorf("the new table was written %d times after a restart", n)
	}
}
