package updater

import "testing"

func TestAMachineThatIsCutOffOrBehindWritesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		revisions []string
		want      bool
	}{
		"alone":           {[]string{"1"}, true},
		"one is silent":   {[]string{"1", "1", ""}, true},
		"cut off":         {[]string{"1", "", ""}, false},
		"half are silent": {[]string{"1", ""}, false},
		"behind one":      {[]string{"1", "1", "2"}, false},
	} {
		if got := agree("1", c.revisions); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
