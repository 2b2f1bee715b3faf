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
		if got := w.lasts(total, now); got != step.want {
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
		if victim, ok := stallVictim(c.users); ok != (c.want != "") || (ok && victim.Container != c.want) {
			t.Errorf("%s: got %q, %v; want %q", name, victim.Container, ok, c.want)
		}
	}
}
