package oci

import (
	"testing"
	"time"
)

func TestOnlyAStallThatLastsCounts(t *testing.T) {
	var w stallWatch
	now, total := time.Unix(1, 0), time.Hour // earlier stalls
	for i, step := range []struct {
		stalled time.Duration
		want    bool
	}{
		{0, false}, {stallSample, false}, {stallSample, false}, {stallSample, false}, {stallSample, false},
		{stallSample / 10, false},
		{stallSample / 2, false}, {stallSample, false}, {stallSample, false}, {stallSample, false}, {stallSample, true},
		{0, false},
	} {
		now, total = now.Add(stallSample), total+step.stalled
		if got := w.add(total, now) >= stallTime; got != step.want {
			t.Errorf("reading %d: got %v, want %v", i, got, step.want)
		}
	}
}

func TestTheVictimOfAStall(t *testing.T) {
	user := func(name string, limit, reserved int64, use memoryUse) memoryUser {
		return memoryUser{record{Container: name, Given: givenLabel{Memory: limit, ReservedMemory: reserved}}, use}
	}
	for name, c := range map[string]struct {
		users []memoryUser
		want  string
	}{
		"the furthest above its reservation, not the largest": {[]memoryUser{
			user("db", 900, 600, memoryUse{resident: 700, stalls: 0.9}), user("leak", 0, 0, memoryUse{resident: 200}),
			user("reader", 0, 0, memoryUse{resident: 250, cache: 100}),
		}, "leak"},
		"a leak that is swapped out": {[]memoryUser{
			user("db", 0, 0, memoryUse{resident: 150, stalls: 0.9}), user("leak", 0, 0, memoryUse{resident: 60, swapped: 1000}),
		}, "leak"},
		"none within its reservation": {[]memoryUser{
			user("db", 900, 0, memoryUse{resident: 700, stalls: 0.9}), user("web", 900, 300, memoryUse{resident: 310, cache: 20, stalls: 0.9}),
		}, ""},
		"none for a container that stalls at its own limit": {[]memoryUser{
			user("tight", 100, 0, memoryUse{resident: 100, cache: 2, stalls: 0.9}), user("db", 0, 0, memoryUse{resident: 890}),
		}, ""},
	} {
		if victim, ok := stallVictim(c.users, false); ok != (c.want != "") || (ok && victim.Container != c.want) {
			t.Errorf("%s: got %q, %v; want %q", name, victim.Container, ok, c.want)
		}
	}
}

func TestWaitsForTheDiskCountOnlyWhileThePodsThrash(t *testing.T) {
	before := memoryUse{reread: 5000}
	for name, c := range map[string]struct {
		pods memoryUse
		want bool
	}{
		"they read their programs again and again":  {memoryUse{resident: 1000, cache: 10, reread: 5050}, true},
		"a backup reads through the cache":          {memoryUse{resident: 1000, cache: 150, reread: 9000}, false},
		"a large machine has room for its programs": {memoryUse{resident: 32 << 30, cache: 1 << 30, reread: 2 << 30}, false},
		"a database bypasses the cache":             {memoryUse{resident: 1000, cache: 10, reread: 5001}, false},
	} {
		users := []memoryUser{{memoryUse: memoryUse{resident: 900, stalls: 0.02, diskStalls: 0.65}}}
		if _, got := stallVictim(users, c.pods.thrashesSince(before)); got != c.want {
			t.Errorf("%s: a container is killed: %v, want %v", name, got, c.want)
		}
	}
}

func TestAMachineThatIsShortOfMemoryMayStillHaveRoomForTheCache(t *testing.T) {
	for _, c := range []struct {
		spare            spareMemory
		short, exhausted bool
	}{
		{spareMemory{room: 0.5, available: 0.5}, false, false},
		{spareMemory{room: 0.1, available: 0.5}, true, false},
		{spareMemory{room: 0.5, available: 0.08}, true, false}, // a file system's own cache has the rest
		{spareMemory{room: 0.02, available: 0.5}, true, true},
		{spareMemory{room: 0.5, available: 0.02}, true, true},
	} {
		if short, exhausted := c.spare.isShort(), c.spare.isExhausted(); short != c.short || exhausted != c.exhausted {
			t.Errorf("%+v: short %v, exhausted %v; want %v, %v", c.spare, short, exhausted, c.short, c.exhausted)
		}
	}
}
