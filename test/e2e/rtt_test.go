//go:build system

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

var measuredTime = regexp.MustCompile(` \d+\.\d\dms`)

func TestRoundTripsBetweenAllMachines(t *testing.T) {
	c := need(t)
	c.whole(t)
	until(t, "each machine has measured both others", func() bool {
		return len(measuredTime.FindAllString(c.must(t, 1, "machine", "rtt", "m1", "m2", "m3"), -1)) == 6
	})
	says(t, c.must(t, 2, "machine", "rtt"), "FROM", "m1", "m2", "m3", "\nm1", "ms", "\nm2", "ms", "\nm3", "ms")
	says(t, c.must(t, 2, "machine", "rtt", "m1", "m3", "-o", "json"), `"from": "m1"`, `"to": "m3"`, `"ms"`, `"from": "m3"`)
	refuses(t, c.ask(t, 1, "", "machine", "rtt", "m1", "m9"), `no machine "m9"`)

	for n := 1; n <= machines; n++ {
		if state := c.must(t, n, "status", fmt.Sprint("machine/m", n), "--net"); strings.Contains(state, " is far") {
			t.Errorf("m%d finds a machine of its LAN far:\n%s", n, state)
		}
	}
}
