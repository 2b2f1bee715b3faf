package textfile

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// Invisible reports whether JSON allows a character in a string although terminals obey it, or YAML parsers refuse or change it.
func Invisible(r rune) bool {
	switch r {
	case '\u2028', '\u2029', '\ufeff', '\ufffe', '\uffff':
		return true
	}
	return r >= 0x7f && unicode.In(r, unicode.Cc, unicode.Bidi_Control)
}

// Escape replaces [Invisible] characters with escapes of the form \u200f. The meaning of JSON or YAML stays the same if it
// has such characters only between double quotes.
func Escape(text string) string {
	if !strings.ContainsFunc(text, Invisible) {
		return text
	}

	var b strings.Builder
	for _, r := range text {
		if Invisible(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// BlankAdvice returns advice if the line in which a YAML parser failed looks right but has the wrong blanks, and otherwise "".
// Lines begin at 1.
func BlankAdvice(text string, line int) string {
	lines := strings.Split(text, "\n")
	if line < 1 || line > len(lines) || strings.HasPrefix(text, "{") { // JSON may have tabs
		return ""
	}

	if strings.HasPrefix(strings.TrimLeft(lines[line-1], " "), "\t") {
		return "a tab can't indent a line; use spaces"
	}
	for at := line; at >= max(line-1, 1); at-- { // the parser may notice it one line later
		if noBreakSpace.MatchString(lines[at-1]) {
			return "this line or the one above has a no-break space, as text from a web page may; replace it with a space"
		}
	}
	return ""
}

// noBreakSpace matches one in the indentation, or after the first colon.
var noBreakSpace = regexp.MustCompile(`^([ -]*|[^:]*:)\x{a0}`)
