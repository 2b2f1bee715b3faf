package checks

import (
	"regexp"
	"strings"

	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
)

// cutWord and wordsEnd match the parts of words at the two sides of a gap in a line.
var cutWord, wordsEnd = regexp.MustCompile(` \S{0,20}$`), regexp.MustCompile(`^\S{0,20} `)

// decoration matches the fields with which Apache begins a line, and PHP's stack trace on the line of its error.
var decoration = lazy.Regexp(`^(?:\[[^\]]*\] ){2,}\[(?:pid|client) [^\]]*\]|\\nStack trace:.*`)

// quoted returns a line as findings show it, or "" if it must be withheld.
func quoted(c Container, line string) string {
	masked, ok := c.Mask(line)
	if !ok {
		return ""
	}

	runes := []rune(query.ReplaceAllString(strings.TrimSpace(finding.MaskCredentials(masked)), "?..."))
	if len(runes) > quoteRunes {
		runes = []rune(requestContext().ReplaceAllString(string(runes), "$1$2"))
	}
	if len(runes) > quoteRunes {
		runes = []rune(decoration().ReplaceAllString(string(runes), "..."))
	}
	if len(runes) > quoteRunes { // the cause is mostly at the end
		head, tail := string(runes[:quoteRunes/3]), string(runes[len(runes)-quoteRunes*2/3:])
		head, tail = cutWord.ReplaceAllString(head, ""), wordsEnd.ReplaceAllString(tail, "")
		if server := serverIn(string(runes)); !strings.Contains(head, server) && !strings.Contains(tail, server) {
			before, _, _ := strings.Cut(string(runes), server)
			head = head[:min(len(head), len(before))] + " ... " + server
		}
		return head + " ... " + tail
	}
	return string(runes)
}
