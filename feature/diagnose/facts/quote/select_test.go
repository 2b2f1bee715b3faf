package quote

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func withoutSecret(lines []string) []string {
	return strings.Split(strings.ReplaceAll(strings.Join(lines, "\n"), "hunter22", "***"), "\n")
}

// written returns lines that are a minute apart, from a text with | between them.
func written(text string) (lines []Line) {
	for i, line := range strings.Split(text, "|") {
		lines = append(lines, Line{time.Unix(int64(60*i), 0), line})
	}
	return lines
}

func TestTheLatestErrorsAreQuoted(t *testing.T) {
	for output, want := range map[string]string{
		"invalid value|Usage:|  -n count":          "1 invalid value",
		"started|done":                             "",
		"ERROR a|ERROR b|ERROR c|done":             "1 ERROR c|1 ERROR b",
		"try 1 failed|try 2 failed":                "2 try 2 failed",
		"ERROR old|1|2|3|4|5|6":                    "",
		"\x1b[31mERROR\x1b[0m for hunter22":        "1 ERROR for ***",
		"ERROR at /x?t=s":                          "1 ERROR at /x?...",
		"ERROR \xff":                               "1 ERROR \ufffd",
		"ERROR bad token abc":                      "",
		`::1 "GET /error HTTP/1.1" 404 7`:          "",
		"INFO retry failed|copied, 0 errors":       "",
		"Traceback:|    fail()|KeyError: 'price'":  "1 KeyError: 'price'",
		strings.Repeat("ERROR token 9f3a77c1|", 3): "3 ERROR token ***",
		strings.Repeat("ERROR pg://u:pw@db|", 3):   "3 ERROR pg://u:***@db",
	} {
		var got []string
		for _, e := range Select(written(output), withoutSecret, time.Time{}).Errors {
			got = append(got, fmt.Sprint(e.Count, " ", e.Text))
		}
		if strings.Join(got, "|") != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}

func TestTheLastLineIsQuotedUnlessItMayShowACredential(t *testing.T) {
	for output, want := range map[string]string{"a|hello hunter22": "hello ***", "a|the admin's password is abc": ""} {
		if got := Select(written(output), withoutSecret, time.Time{}).Last.Text; got != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}

func TestWithheldOutputIsNotQuoted(t *testing.T) {
	out := Select(written("ERROR abc"), func([]string) []string { return nil }, time.Time{})
	if len(out.Errors) != 1 || out.Errors[0].Text != "" || out.Last.Text != "" {
		t.Errorf("got %+v", out)
	}
}

func TestALongLineIsMaskedBeforeItLosesItsMiddle(t *testing.T) {
	for padding := range maxRunes {
		line := "ERROR " + strings.Repeat("x", maxRunes) + " pg://app:Tr0mbone@db " + strings.Repeat("x", padding) + " refused"
		got := Mask(withoutSecret).Line(line)
		if strings.Contains(got, "e@") || !strings.HasPrefix(got, "ERROR") || !strings.HasSuffix(got, "refused") || len(got) > maxRunes+5 {
			t.Fatalf("got %q", got)
		}
	}
}
