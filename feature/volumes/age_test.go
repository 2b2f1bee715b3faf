package volumes

import (
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
)

func TestALongFirstCopyIsNotOldAtItsEnd(t *testing.T) {
	var n volumeDir
	var v host.Volume
	want := func(seconds int64) {
		t.Helper()
		if got := n.lastCopy(v, "m2").at.Unix(); got != seconds {
			t.Errorf("the copy is from %d, want %d", got, seconds)
		}
	}

	n.dateRound(v, "m2", time.Unix(10, 0)) // it fails
	completed := n.dateRound(v, "m2", time.Unix(20, 0))
	want(10)
	completed(time.Unix(9000, 0))
	want(9000)

	n.dateRound(v, "m2", time.Unix(9100, 0))(time.Unix(9200, 0))
	want(9100)
}
