package notify

import (
	"net/textproto"
	"strings"
	"testing"
)

func TestARefusalHasItsReasonButNoSecretAndNothingThatChanges(t *testing.T) {
	for text, want := range map[string]string{
		"5.7.1 <example.com>: Helo command rejected: Host not found":     "554 5.7.1 (Helo command rejected: Host not found)",
		"5.7.1 Greylisted for 297 seconds,\n5.7.1 see SPF. id=4Xk9 xQzW": "554 5.7.1 (Greylisted for … seconds, see SPF.)",
		"5.7.0 you have sent Horse\n5.7.0 staple":                        "554 5.7.0",
		"you have sent aG9yc2Ugc3RhcGxl":                                 "554 (you have sent)",
		"no \x1b[2J `way` out":                                           "554 (no … out)",
		strings.Repeat("too long ", 1000):                                "554 (" + strings.Repeat("too long ", 17) + "too)",
		"":                                                               "554",
	} {
		if got := describeReply(&textproto.Error{Code: 554, Msg: text}, "horse staple\n"); got != want {
			t.Errorf("%.60q: got %q, want %q", text, got, want)
		}
	}
}

func FuzzDescribeReply(f *testing.F) {
	f.Add("5.7.1 Helo command rejected: secret")
	f.Fuzz(func(t *testing.T, text string) {
		got := describeReply(&textproto.Error{Code: 554, Msg: text}, "secret")
		if len(got) > 4*maxReply || strings.Contains(got, "secret") || strings.ContainsAny(got, "\x1b\r\n`") {
			t.Errorf("%q becomes %q", text, got)
		}
	})
}
