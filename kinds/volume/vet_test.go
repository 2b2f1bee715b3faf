package volume

import (
	"math"
	"testing"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

func TestAMembersFenceIsBounded(t *testing.T) {
	const epoch = 1 << 32
	for _, c := range []struct {
		earlier, fence int64
		counts         bool
	}{
		{0, 0, true},
		{0, 1000*epoch + 1, true},
		{3*epoch + 7, 4*epoch + 1, true},
		{math.MaxInt64, math.MaxInt64, true}, // inherited from a lie that an earlier release has accepted
		{3*epoch + 7, math.MaxInt64, false},
		{0, 1<<52 + 1, false},
		{0, -1, false},
		{epoch, math.MinInt64, false},
	} {
		report := lifecycle.Report{
			Machine:  "m2",
			Outputs:  codec.Encode(claimOn("m2", host.Claim{Machine: "m2", Fence: c.fence, Term: 1})),
			Attested: codec.Encode(claimOn("m1", host.Claim{Machine: "m2", Fence: c.earlier, Term: 1})),
		}
		if vet(report) != c.counts {
			t.Errorf("the fence %d after %d should count: %v", c.fence, c.earlier, c.counts)
		}
	}
}

func TestAMemberCanNotClaimASynchronousVolume(t *testing.T) {
	if vet(lifecycle.Report{Machine: "m2", Outputs: codec.Encode(claimOn("m2", host.Claim{Machine: "m2", Term: 1, Sync: true}))}) {
		t.Error("the claim counts")
	}
}
