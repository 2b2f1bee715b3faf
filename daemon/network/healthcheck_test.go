package network

import (
	"testing"
	"time"

	"starling.dev/starling/feature/sites"
)

func TestAShutdownWaitsForTheRestOfTheLongestDelay(t *testing.T) {
	now := time.Now()
	served := []sites.Site{{ShutdownDelay: 5 * time.Second}, {ShutdownDelay: 15 * time.Second}, {}}
	for _, tt := range []struct {
		name    string
		served  []sites.Site
		drained time.Duration // ago; 0 is never
		resumed bool
		want    time.Duration
	}{
		{"no health check", served[2:], 0, false, 0},
		{"no drain", served, 0, false, 15 * time.Second},
		{"a recent drain", served, 4 * time.Second, false, 11 * time.Second},
		{"an old drain", served, time.Hour, false, 0},
		{"a drain that has ended", served, time.Hour, true, 15 * time.Second},
	} {
		var c healthCheck
		c.update(tt.drained > 0, now.Add(-tt.drained))
		c.update(tt.drained > 0 && !tt.resumed, now)
		if got := c.shutDown(tt.served, now); got != tt.want {
			t.Errorf("%s: the shutdown waits for %s, want %s", tt.name, got, tt.want)
		}
		if !c.update(false, now) {
			t.Errorf("%s: the check passes during the shutdown", tt.name)
		}
	}
}
