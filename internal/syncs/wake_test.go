package syncs

import (
	"testing"
	"time"
)

func TestTicksFallOnWholeSeconds(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name         string
		age, d, want time.Duration
	}{
		{"on a tick", 7000 * ms, 2000 * ms, 2000 * ms},
		{"after a short check", 7003 * ms, 1000 * ms, 997 * ms},
		{"after a long check", 7600 * ms, 1000 * ms, 1400 * ms},
		{"an odd period", 7000 * ms, 2300 * ms, 2000 * ms},
		{"a short wait", 7100 * ms, 20 * ms, 20 * ms},
	} {
		if got := untilTick(c.age, c.d); got != c.want {
			t.Errorf("%s: a wait of %v at the age of %v takes %v, want %v", c.name, c.d, c.age, got, c.want)
		}
	}
}
