package network

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
)

func TestARetainedPodServesUntilItsDrain(t *testing.T) {
	f := &Follower{leftovers: &leftovers{self: "m9"}, directory: service.NewDirectory()}
	f.directory.Update(service.Change{Pods: []service.Pod{
		{Key: api.Key{Name: "db"}, ID: "db", Address: netip.MustParseAddr("fd00::1"), Serving: true},
		{Key: api.Key{Name: "unready"}, ID: "unready", Address: netip.MustParseAddr("fd00::2")},
	}})
	serves := func(id string) bool { return f.entry(&lifecycle.Object{ID: id}).Outdated }

	f.Retain(slices.Values([]string{"db", "unready"}))
	if !serves("db") || serves("unready") {
		t.Errorf("db serves: %v; the pod that was not ready: %v", serves("db"), serves("unready"))
	}
	if err := f.Drain(t.Context(), "db"); err != nil || serves("db") {
		t.Errorf("after its drain, db serves: %v, %v", serves("db"), err)
	}
}

func TestALastPodServesUntilNoLongRequestIsOpen(t *testing.T) {
	const short, long = drainFor / 10, 25 * time.Second
	for name, tt := range map[string]struct {
		waits       []time.Duration
		lastFor     int // waits
		wantAwaited int
	}{
		"other pods serve":                 {[]time.Duration{long}, 0, 0},
		"short requests":                   {[]time.Duration{short, short}, 9, 1},
		"a download begins during another": {[]time.Duration{long, long, short, long}, 9, 3},
		"another pod takes over":           {[]time.Duration{long, long}, 1, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			awaited := 0
			awaitLull(func() bool { return awaited < tt.lastFor }, func() {
				<-time.After(tt.waits[awaited])
				awaited++
			})
			if awaited != tt.wantAwaited {
				t.Errorf("%s: it served during %d waits, want %d", name, awaited, tt.wantAwaited)
			}
		})
	}
}

// drainingFollower returns a follower whose pod old has just left its service, and that asks one other machine.
func drainingFollower(address netip.Addr, confirm func(context.Context) error, inUse func(byName bool) bool) *Follower {
	old := service.Pod{Key: api.Key{Name: "old"}, ID: "old", Address: netip.MustParseAddr("fd00::1")}
	f := &Follower{leftovers: &leftovers{}, directory: service.NewDirectory(), left: map[netip.Addr]time.Time{old.Address: time.Now()}}
	f.directory.Update(service.Change{
		Pods: []service.Pod{old}, Services: []service.Spec{{Key: api.Key{Name: "web"}, Address: address}},
		Machines: []service.Machine{{Name: "m2"}, {Name: "m3", Silent: true}},
	})

	f.Requests = &Requests{directory: f.directory, lost: func(crdt.MachineID) bool { return false }}
	f.Requests.set(map[string]crdt.MachineID{"m2": {2}, "m3": {3}}, nil)
	f.cfg.Query = func(context.Context, func(*peer.Core)) error { return nil }
	f.cfg.InUse = func(_ string, byName bool) bool { return inUse(byName) }
	f.cfg.ConfirmAt = func(ctx context.Context, id crdt.MachineID, _ string, _ uint64) error {
		if id != (crdt.MachineID{2}) {
			return errors.New("the silent machine was called")
		}
		return confirm(ctx)
	}
	return f
}

func TestADrainEndsWhenAllMachinesHaveConfirmedAndNoClientIsLeft(t *testing.T) {
	const soon, never = 20 * time.Millisecond, time.Hour
	address := netip.MustParseAddr("fd00::80")
	for name, tt := range map[string]struct {
		address           netip.Addr
		confirms, usedBy  time.Duration
		lacksCall, isLost bool
		want              time.Duration
	}{
		"all confirm soon":            {address: address, confirms: soon, want: soon},
		"a request is open":           {address: address, confirms: soon, usedBy: 300 * time.Millisecond, want: 300 * time.Millisecond},
		"a connection stays open":     {address: address, confirms: soon, usedBy: never, want: drainFor},
		"the name leads to the pod":   {confirms: soon, want: drainFor},
		"a machine is late":           {address: address, confirms: 2 * time.Second, want: 2 * time.Second},
		"its requests get their time": {address: address, confirms: 2 * time.Second, usedBy: never, want: 2*time.Second + drainFor},
		"a machine never confirms":    {address: address, confirms: never, want: patience + drainFor},
		"a machine was just lost":     {address: address, isLost: true, want: drainFor},
		"a machine lacks the call":    {address: address, lacksCall: true, want: drainFor},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			confirm := func(ctx context.Context) error {
				if tt.lacksCall || !syncs.After(ctx, time.Until(began.Add(tt.confirms))) {
					return errors.New("not confirmed")
				}
				return nil
			}
			f := drainingFollower(tt.address, confirm, func(byName bool) bool { return byName || time.Since(began) < tt.usedBy })
			f.Requests.lost = func(crdt.MachineID) bool { return tt.isLost }

			if err := f.Drain(t.Context(), "old"); err != nil || time.Since(began) != tt.want {
				t.Errorf("%s: the drain ends after %v of virtual time with %v; want %v", name, time.Since(began), err, tt.want)
			}
		})
	}
}

func TestAPodReturnsToItsServicesAfterARestartThatRecordedNoStart(t *testing.T) {
	f := &Follower{draining: map[string]*exclusion{"web": {}}}
	serves := func(attempt uint64) bool {
		p := service.Pod{Serving: true}
		f.exclude(&lifecycle.Object{ID: "web", Results: map[string]lifecycle.Result{"container": {Attempt: attempt}}}, &p)
		return p.Serving
	}

	if before, after := serves(1), serves(2); before || !after {
		t.Errorf("the pod serves during its drain: %v; after its restart: %v", before, after)
	}
}
