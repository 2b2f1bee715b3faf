package quote

import (
	"slices"
	"strings"
	"unicode"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/lifecycle/finding"
)

// maxRunes bounds a quoted line.
const maxRunes = 300

var (
	colour = lazy.Regexp("\x1b\\[[0-9;]*m")
	// query matches the query of a URL, which may hold a visitor's token.
	query = lazy.Regexp(`\?[^\s"=]+=[^\s"]*`)
)

// Mask removes the values of a pod's secrets from lines. It returns nil if they must be withheld.
type Mask func(lines []string) []string

// Lines returns lines as findings show them: short, and without secrets, credentials or colours. It drops blank ones.
func (m Mask) Lines(lines []string) (shown []string) {
	var plain []string
	for _, line := range lines {
		plain = append(plain, plainLine(line))
	}

	for line := range strings.Lines(finding.MaskCredentials(strings.Join(m(plain), "\n"))) {
		runes := []rune(query().ReplaceAllString(strings.TrimRightFunc(line, unicode.IsSpace), "?..."))
		if len(runes) > maxRunes { // the reason is often at the end
			runes = slices.Concat(runes[:maxRunes/2], []rune(" ... "), runes[len(runes)-maxRunes/2:])
		}
		if len(runes) > 0 {
			shown = append(shown, string(runes))
		}
	}
	return shown
}

// Line is like Lines for one line. It returns "" if that must be withheld.
func (m Mask) Line(line string) string {
	if line == "" {
		return ""
	}
	return strings.TrimSpace(strings.Join(m.Lines([]string{line}), " "))
}

func plainLine(text string) string {
	if !strings.Contains(text, "\x1b") {
		return text
	}
	return colour().ReplaceAllString(text, "")
}
