package printable

import (
	"strings"
	"unicode"
)

// Line replaces each character that a terminal would interpret, including line breaks, with a space.
func Line(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
