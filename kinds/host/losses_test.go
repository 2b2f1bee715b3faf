package host

import (
	"strings"
	"testing"
)

func TestAFullListOfLossesKeepsTheNewest(t *testing.T) {
	var list Losses
	for term := range int64(100) {
		newest := Loss{Volume: "0123456789abcdef", Machine: strings.Repeat("m", 63), Term: term, Copied: 1_800_000_000, Seconds: 40}
		list = list.With(newest)

		all := list.All()
		if len(list) > maxLosses || len(all) < min(int(term)+1, 6) || all[len(all)-1] != newest {
			t.Fatalf("after %d losses, the list is %q", term+1, list)
		}
	}
}
