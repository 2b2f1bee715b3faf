package sched

import (
	"maps"
	"testing"
)

func TestZoneSeatsAreTheMostThatOutliveEachZone(t *testing.T) {
	type count = map[string]int
	for name, tt := range map[string]struct{ machines, seats, want count }{
		"no labels":                 {count{"": 9}, nil, nil},
		"two zones":                 {count{"a": 3, "b": 3}, nil, nil},
		"two zones and no label":    {count{"a": 1, "b": 1, "": 5}, nil, nil},
		"one large home":            {count{"a": 5, "b": 1, "c": 1}, nil, count{"a": 1, "b": 1, "c": 1}},
		"half is too many":          {count{"a": 2, "b": 1, "c": 1}, nil, count{"a": 1, "b": 1, "c": 1}},
		"two homes":                 {count{"a": 3, "b": 2, "c": 1}, nil, count{"a": 2, "b": 2, "c": 1}},
		"no label is a fourth zone": {count{"a": 1, "b": 1, "c": 1, "": 4}, nil, count{"a": 1, "b": 1, "c": 1, "": 2}},
		"the odd seat stays":        {count{"a": 9, "b": 9, "c": 9}, count{"c": 3}, count{"a": 2, "b": 2, "c": 3}},
	} {
		if got := ZoneSeats(tt.machines, tt.seats, 7); !maps.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
