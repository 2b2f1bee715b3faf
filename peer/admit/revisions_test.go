package admit

import (
	"testing"
	"time"
)

// A time that is written in whole seconds covers the changes of that second.
func TestTimeCoversItsSecond(t *testing.T) {
	second := time.Date(2026, 1, 1, 15, 0, 5, 0, time.UTC)
	change := func(at time.Time) uint64 { return uint64(at.UnixMilli()) << 16 }
	for _, tt := range []struct {
		said, made time.Duration
		covered    bool
	}{
		{0, 400 * time.Millisecond, true},
		{0, time.Second, false},
		{300 * time.Millisecond, 300 * time.Millisecond, true},
		{300 * time.Millisecond, 400 * time.Millisecond, false},
	} {
		if got := change(second.Add(tt.made)) < afterTime(second.Add(tt.said)); got != tt.covered {
			t.Errorf("%v covers a change at %v: %v, want %v", tt.said, tt.made, got, tt.covered)
		}
	}
}
