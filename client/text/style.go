package text

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"starling.dev/starling/api"
)

// Style holds everything beside the answer that the text depends on.
type Style struct {
	// Now is the time from which ages are computed.
	Now time.Time
	// Color enables escape sequences. Set it only for terminals.
	Color bool
	// Width is the number of columns of the terminal, or 0 if there is no terminal.
	Width int
	// Kinds is the catalog of kinds. Nil means the built-in kinds.
	Kinds *api.Catalog
	// NamesDefault adds the namespace "default" to the names of apps, for a reader whose bare names mean another one.
	NamesDefault bool
}

// Escape sequences of ECMA-48, SGR.
const (
	sgrDim    = "\x1b[2m"
	sgrBold   = "\x1b[1m"
	sgrRed    = "\x1b[31m"
	sgrGreen  = "\x1b[32m"
	sgrYellow = "\x1b[33m"
	sgrEnd    = "\x1b[0m"
)

// Visible replaces control characters by their escapes in Go, except line ends, tabs, and the
// sequences above. Texts quote what pods and other machines say, and a terminal obeys such
// characters: they can hide or replace what it shows.
func Visible(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for i, r := range s {
		if r < ' ' && r != '\n' && r != '\t' && !isOurs(s[i:]) || r >= 0x7f && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func isOurs(s string) bool {
	return slices.ContainsFunc([]string{sgrDim, sgrBold, sgrRed, sgrGreen, sgrYellow, sgrEnd}, func(sgr string) bool { return strings.HasPrefix(s, sgr) })
}

func (s Style) paint(sgr, text string) string {
	if !s.Color || text == "" {
		return text
	}
	return sgr + text + sgrEnd
}

// verdict colours a verdict.
func (s Style) verdict(word string) string {
	switch word {
	case "converged":
		return s.paint(sgrGreen, word)
	case "progressing":
		return s.paint(sgrYellow, word)
	case "blocked", "failed":
		return s.paint(sgrRed, word)
	}
	return word
}

// Table aligns rows of cells. It removes trailing spaces.
func Table(rows [][]string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 3, ' ', 0)
	for _, row := range rows {
		_, _ = w.Write([]byte(strings.Join(row, "\t") + "\n")) // writes to memory can't fail
	}
	_ = w.Flush()
	var out strings.Builder
	for line := range strings.Lines(b.String()) {
		out.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	return out.String()
}

// indent adds a margin to each line.
func indent(text, margin string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(margin + line)
	}
	return b.String()
}

// none marks an empty cell in a table.
const none = "-"

func orNone(s string) string { return cmp.Or(s, none) }
