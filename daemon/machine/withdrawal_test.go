package machine

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/store"
)

func TestWhenAMachineWithdraws(t *testing.T) {
	full, stalled := api.Errorf(api.DiskFull, "full"), api.Errorf(api.DiskFailed, "%w", peer.ErrStalled)
	for _, c := range []struct {
		fault        error
		lasted       time.Duration
		leases, want bool
	}{
		{nil, 0, true, false},
		{store.ErrDiskFailed, diskLook, false, true},
		{stalled, diskLook, true, false},
		{stalled, diskPatience, true, true},
		{stalled, time.Minute, false, false},
		{stalled, stallPatience, false, true},
		{full, diskLook, true, false},
		{full, diskPatience, true, true},
		{full, time.Hour, false, false},
	} {
		if got := withdrawal(c.fault, c.lasted, c.leases); (got != "") != c.want {
			t.Errorf("%+v: the reason is %q", c, got)
		}
	}
}

func TestAMachineWithAFullDiskStaysAwayUntilThereIsRoom(t *testing.T) {
	var watch diskWatch
	cramped := true
	look := func(fault error) string { return watch.look(fault, true, func() bool { return cramped }) }
	full := api.Errorf(api.DiskFull, "full")

	if look(full) != "" || look(nil) != "" {
		t.Error("one failed write has made it withdraw")
	}
	for range diskPatience / diskLook {
		look(full)
	}
	if look(nil) == "" {
		t.Error("it has returned after one small write")
	}

	cramped = false
	if reason := look(nil); reason != "" {
		t.Errorf("it stays away with room on its disk: %s", reason)
	}
}
