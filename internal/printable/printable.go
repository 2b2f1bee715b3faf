package printable

import (
	"strings"
	"unicode"
)

// Line replaces each character that a terminal would interpret, including line breaks, with a space.
func Line(text string) string { return except(text, "") }

// Lines is like [Line], but keeps line feeds and tabs.
func Lines(text string) string { return except(text, "\n\t") }

func except(text, kept string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) || strings.ContainsRune(kept, r) {
			return r
		}
		return ' '
	}, text)
}
