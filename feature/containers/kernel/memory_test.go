package kernel

import "testing"

// A pod that takes all memory of the pods must not make a small machine hang.
func TestSystemHasTheMemoryThatItNeeds(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct{ total, system int64 }{
		{512 * mib, 256 * mib},
		{972 * mib, 384 * mib},
		{4000 * mib, 800 * mib},
		{64000 * mib, 1024 * mib},
	} {
		if got := systemMemory(tt.total); got != tt.system {
			t.Errorf("of %d MiB the system has %d MiB, want %d", tt.total/mib, got/mib, tt.system/mib)
		}
	}
}

func TestSomeOfTheMemoryIsAvailable(t *testing.T) {
	if _, err := MemoryForPods(0); err != nil {
		t.Skip(err)
	}
	if got := AvailableMemoryShare(); got <= 0 || got >= 1 {
		t.Errorf("got the share %v, want one between 0 and 1", got)
	}
}
