package logs

import (
	"regexp"
	"testing"
	"time"
)

func TestASearchFindsTheTextThatPeopleSee(t *testing.T) {
	for _, c := range []struct {
		pattern, line string
		want          bool
	}{
		{"ERROR boom", "\x1b[1;31mERROR\x1b(B\x1b[m boom", true},
		{"^red$", "\x1b[38:2::255:0:0mred\x1b[0m\r", true},
		{"^see docs$", "see \x1b]8;;https://example.com\x1b\\docs\x1b]8;;\a", true},
		{"done$", "done\r", true},
		{`\x1b\[31m`, "\x1b[31mred", true},
		{"done$", "done\rnot", false},
		{"green", "\x1b[31mred\r", false},
	} {
		if got := (Query{Grep: regexp.MustCompile(c.pattern)}).Matches(time.Now(), c.line); got != c.want {
			t.Errorf("%q in %q: got %v", c.pattern, c.line, got)
		}
	}
}
