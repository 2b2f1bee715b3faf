package api

import (
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"starling.dev/starling/internal/textfile"
)

// mask carries characters past the YAML parser that it would refuse or change, by moving them to a
// plane of Unicode that the document doesn't use. Lines and columns stay the same. It covers:
//
//   - control characters, and those that only YAML 1.1 takes for line breaks;
//   - the surrogate pairs of JSON, as in "\ud83d\ude00";
//   - punctuation that can only be meant as text, as in [--bind, ::], [-f, -] and FORMAT: %h.
//
// Its value is the first character of the plane.
type mask rune

const (
	planeSize = 1 << 16
	planes    = 17
)

var planeEscape = regexp.MustCompile(`\\U([[:xdigit:]]{4})`)

// newMask returns a mask for a text. It returns false if the text uses every plane.
func newMask(text string) (mask, bool) {
	var used [planes]bool
	for _, r := range textfile.ReplacePairs(text, textfile.DecodePair) {
		used[r/planeSize] = true
	}
	for _, match := range planeEscape.FindAllStringSubmatch(text, -1) {
		plane, _ := strconv.ParseUint(match[1], 16, 16) // the pattern has checked it
		if plane < planes {
			used[plane] = true
		}
	}

	for plane := planes - 1; plane > 0; plane-- {
		if !used[plane] {
			return mask(plane * planeSize), true
		}
	}
	return 0, false
}

func (m mask) backslash() string { return string(rune(m) + '\\') }

// hide returns the text for the parser.
func (m mask) hide(text string) string {
	var b strings.Builder
	for i, r := range text {
		if needsMask(r, text[:i], text[i+1:]) {
			r += rune(m)
		}
		b.WriteRune(r)
	}

	return textfile.ReplacePairs(b.String(), func(pair string) string { return strings.ReplaceAll(pair, `\`, m.backslash()) })
}

// needsMask judges a character, given the text before it and after its first byte.
func needsMask(r rune, before, after string) bool {
	next := byte('\n')
	if after != "" {
		next = after[0]
	}
	isWholeValue := strings.HasSuffix(before, ": ") && next == '\n'

	switch r {
	case '\t', '\n':
		return false
	case ':', '-':
		return strings.IndexByte(",]}", next) >= 0
	case '?':
		return isWholeValue || strings.IndexByte(" \t\n", next) < 0
	case ',':
		return isWholeValue
	case '%':
		return before != "" && !strings.HasSuffix(before, "\n") // a directive begins a line
	}
	return r < ' ' || textfile.Invisible(r)
}

// restore undoes hide in a tree.
func (m mask) restore(n *yaml.Node) {
	for _, child := range n.Content {
		m.restore(child)
	}

	if n.Style&yaml.DoubleQuotedStyle != 0 {
		n.Value = m.decodePairs(n.Value)
	}
	n.Value = strings.Map(func(r rune) rune {
		if r/planeSize == rune(m)/planeSize {
			return r - rune(m)
		}
		return r
	}, n.Value)
}

// decodePairs replaces the hidden surrogate pairs with their characters.
func (m mask) decodePairs(text string) string {
	parts := strings.Split(text, m.backslash())

	for i := 1; i+1 < len(parts); i += 2 {
		const length = len("udc00")
		parts[i] = textfile.DecodePair(`\` + parts[i] + `\` + parts[i+1][:length])
		parts[i+1] = parts[i+1][length:]
	}
	return strings.Join(parts, "")
}
