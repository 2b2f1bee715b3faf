package mask

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// Text replaces each masked part of an output, whatever its length.
const Text = "***"

const (
	// minValue is the length of the shortest credential that can be masked. A shorter one also occurs in ordinary text,
	// where a reader would guess it from the words around the mask.
	minValue = 8
	// longLine is the length from which a quoted line may have been cut.
	longLine = 1024
)

// Mask hides a set of credentials. It is safe for concurrent use. The zero Mask hides none.
type Mask struct {
	index *index // nil if there is no credential
	// shortLines holds the lines of credentials that are too short for the index. Only quotes hide them.
	shortLines []string
}

// New returns a mask for credentials. It leaves out those of fewer than 8 bytes, and then returns false.
func New(credentials ...string) (m Mask, complete bool) {
	var long []string
	complete = true
	for _, value := range credentials {
		switch length := len(strings.TrimSpace(value)); {
		case length >= minValue:
			long = append(long, value)
			m.shortLines = append(m.shortLines, shortLines(value)...)
		case length > 0:
			complete = false
		}
	}

	if len(long) > 0 {
		m.index = newIndex(long)
	}
	return m, complete
}

func shortLines(value string) (lines []string) {
	meaningful := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	for line := range strings.Lines(value) {
		line = strings.TrimSpace(line)
		if len(line) < minValue && strings.ContainsFunc(line, meaningful) {
			lines = append(lines, line)
		}
	}
	return lines
}

// Line masks one line of a log. cutBefore and cutAfter say that it is a part of a longer one, and may begin or end inside a credential.
func (m Mask) Line(text string, cutBefore, cutAfter bool) string {
	if m.index == nil {
		return text
	}
	return replace(text, append(m.index.find(text), m.edges(text, 0, cutBefore, cutAfter)...))
}

// Tail masks the end of an output. cut says that the beginning is missing, so that the text may begin inside a value.
func (m Mask) Tail(text string, cut bool) string {
	if m.index == nil {
		return text
	}
	return replace(text, append(m.acrossLines(text), m.edges(text, 0, cut, false)...))
}

// Lines masks the lines of a quote. A credential that spans lines joins them.
func (m Mask) Lines(lines []string) []string {
	if m.index == nil || len(lines) == 0 {
		return lines
	}

	text := strings.Join(lines, "\n")
	found, start := m.acrossLines(text), 0
	for i, line := range lines {
		mayBeRest := len(line) >= longLine || (i > 0 && len(lines[i-1]) >= longLine)
		found = append(found, m.edges(line, start, mayBeRest, len(line) >= longLine)...)
		start += len(line) + 1
	}
	return strings.Split(replace(text, found), "\n")
}

// edges returns the rests of credentials at those ends of a line that were cut. The line is at start in its text.
func (m Mask) edges(line string, start int, cutBefore, cutAfter bool) (found []span) {
	if cutBefore {
		found = append(found, m.index.atStart(line))
	}
	if cutAfter {
		found = append(found, m.index.atEnd(line))
	}

	for i, s := range found {
		found[i] = span{start + s.from, start + s.to}
	}
	return found
}

// acrossLines finds credentials in a text as if it had no line breaks, since programs wrap long values.
func (m Mask) acrossLines(text string) (found []span) {
	var joined []byte
	var position []int // in text, of each byte of joined
	for i, c := range []byte(text) {
		if c != '\n' && c != '\r' {
			joined = append(joined, c)
			position = append(position, i)
		}
	}

	flat := string(joined)
	found = m.index.find(flat)
	for _, line := range m.shortLines {
		for from := 0; strings.Contains(flat[from:], line); from++ {
			from += strings.Index(flat[from:], line)
			found = append(found, span{from, from + len(line)})
		}
	}

	found = merge(found)
	for i, s := range found {
		found[i] = span{position[s.from], position[s.to-1] + 1}
	}
	return found
}

// merge sorts spans, joins those that touch, and drops empty ones.
func merge(spans []span) (merged []span) {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, s := range spans {
		switch last := len(merged) - 1; {
		case s.from == s.to:
		case last >= 0 && s.from <= merged[last].to:
			merged[last].to = max(merged[last].to, s.to)
		default:
			merged = append(merged, s)
		}
	}
	return merged
}

// replace puts [Text] in place of each run of spans.
func replace(text string, spans []span) string {
	if len(spans) == 0 {
		return text
	}

	var masked strings.Builder
	copied := 0
	for _, s := range merge(spans) {
		masked.WriteString(text[copied:s.from])
		masked.WriteString(Text)
		copied = s.to
	}
	return masked.String() + text[copied:]
}
