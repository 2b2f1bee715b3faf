package main

import (
	"slices"
	"testing"
)

func TestAFailedRequestNeedsACauseThatReachesIt(t *testing.T) {
	did := func(name, app string, machine, from, to int) cause {
		k, _ := kindOf(name)
		return cause{harm: k.harm, app: app, machine: machine, began: at(from), ended: at(to)}
	}
	lasting := func(c cause, from, to int) cause {
		c.began, c.ended = at(from), at(to)
		return c
	}
	bad, down := lasting(badSpec("solo"), 0, 100), lasting(stopped("solo"), 10, 20)

	for name, tt := range map[string]struct {
		causes []cause
		app    string
		second int
		want   bool
	}{
		"nothing has happened":              {nil, "solo", 10, false},
		"a rollout with an additional pod":  {[]cause{did("change", "solo", 1, 5, 6)}, "solo", 10, false},
		"a rollout of a database":           {[]cause{did("change", "notes", 1, 5, 6)}, "notes", 10, true},
		"a rollout of another database":     {[]cause{did("change", "orders", 1, 5, 6)}, "notes", 10, false},
		"a drain":                           {[]cause{did("drain", "solo", 2, 5, 15)}, "solo", 10, false},
		"a bad revision":                    {[]cause{bad}, "solo", 10, false},
		"just after a crash":                {[]cause{bad, did("kill", "solo", 2, 10, 10)}, "solo", 12, true},
		"long after a crash in a trial":     {[]cause{bad, did("kill", "solo", 2, 10, 10)}, "solo", 40, false},
		"a start with a bad revision":       {[]cause{bad, down}, "solo", 90, true},
		"before a power cut":                {[]cause{did("power", "solo", 2, 20, 30)}, "solo", 10, false},
		"a power cut under the app":         {[]cause{did("power", "solo", 2, 5, 30)}, "solo", 50, true},
		"long after it":                     {[]cause{did("power", "solo", 2, 5, 30)}, "solo", 70, false},
		"a power cut elsewhere":             {[]cause{did("power", "solo", 3, 5, 30)}, "solo", 10, false},
		"a power cut where visitors enter":  {[]cause{did("power", "solo", 1, 5, 30)}, "solo", 10, true},
		"a fault holds up a move":           {[]cause{did("move", "notes", 1, 5, 6), did("power", "web", 3, 9, 60)}, "notes", 80, true},
		"one fault leaves the majority":     {[]cause{did("power", "web", 3, 5, 60)}, "orders", 30, false},
		"two faults cost a lease its votes": {[]cause{did("power", "web", 3, 5, 60), did("freeze", "web", 4, 9, 60)}, "orders", 30, true},
	} {
		processes := []process{{app: tt.app, machine: 2, began: at(0)}}
		history := timeline{causes: tt.causes, processes: processes, now: at(200)}
		if _, got := history.explain(request{app: tt.app, machine: 1, began: at(tt.second), ended: at(tt.second + 1)}); got != tt.want {
			t.Errorf("%s: the failure is explained: %t, want %t", name, got, tt.want)
		}
	}
}

func TestAPrintedRoundCanBeRepeated(t *testing.T) {
	steps, text := draw(1, 1), "12:00:00.0 other output\n"
	for _, s := range steps {
		text += s.String() + "\n"
	}

	if got, err := parseSchedule(text); err != nil || !slices.Equal(got, steps) {
		t.Errorf("got %v and the error %v, want %v", got, err, steps)
	}
	if _, err := parseSchedule("step 1 0 5 flood 1 2 web"); err == nil {
		t.Error("an unknown step is accepted")
	}
}
