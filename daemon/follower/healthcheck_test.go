package follower

import (
	"testing"
	"time"

	"starling.dev/starling/netstack/site"
)

func TestAShutdownWaitsForTheRestOfTheLongestDelay(t *testing.T) {
	now := time.Now()
	sites := []site.Site{{ShutdownDelay: 5 * time.Second}, {ShutdownDelay: 15 * time.Second}, {}}
	for _, tt := range []struct {
		name    string
		sites   []site.Site
		drained time.Duration // ago; 0 is never
		resumed bool
		want    time.Duration
	}{
		{"no health check", sites[2:], 0, false, 0},
		{"no drain", sites, 0, false, 15 * time.Second},
		{"a recent drain", sites, 4 * time.Second, false, 11 * time.Second},
		{"an old drain", sites, time.Hour, false, 0},
		{"a drain that has ended", sites, time.Hour, true, 15 * time.Second},
	} {
		var c healthCheck
		c.update(tt.drained > 0, now.Add(-tt.drained))
		c.update(tt.drained > 0 && !tt.resumed, now)
		if got := c.shutDown(tt.sites, now); got != tt.want {
			t.Errorf("%s: the shutdown waits for %s, want %s", tt.name, got, tt.want)
		}
		if !c.update(false, now) {
			t.Errorf("%s: the check passes during the shutdown", tt.name)
		}
	}
}
