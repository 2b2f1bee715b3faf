package text

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// tightGap separates the columns of a table that would be too wide.
	tightGap = 2
	// A column is cut to no less than these widths: the first, which names the row; one whose cells have spaces; any other.
	minName, minPhrase, minWord = 28, 20, 12
	// continuation indents the lines that continue a row.
	continuation = "    "
)

// Table is like the function [Table], and fits the terminal if there is one. It narrows the gaps, then shortens the widest columns,
// and at last leaves out columns. It never cuts the last cell of a row, which moves to the next lines if it must.
func (s Style) Table(rows [][]string) string { return strings.Join(s.tableRows(rows), "") }

// tableRows returns the text of each row of a table, and then a remark if columns are missing.
func (s Style) tableRows(rows [][]string) []string {
	whole := slices.Collect(strings.Lines(Table(rows)))
	if s.Width <= 0 || !slices.ContainsFunc(whole, func(line string) bool { return width(line)-len("\n") > s.Width }) {
		return whole
	}

	l := layoutOf(rows)
	widths := l.within(s.Width)
	var out []string
	for _, row := range rows {
		out = append(out, s.row(row, widths))
	}
	if missing := len(l.widths) - len(widths); missing > 0 {
		out = append(out, s.wrap(fmt.Sprintf("(no room for %s; see -o wide)", count(missing, "column")), ""))
	}
	return out
}

func (s Style) row(cells []string, widths []int) string {
	var line string
	for i, w := range widths[:min(len(widths), len(cells)-1)] {
		line += fmt.Sprintf("%-*s", w+tightGap, shorten(cells[i], w))
	}

	last := cells[len(cells)-1]
	if last == "" || width(line+last) <= s.Width {
		return strings.TrimRight(line+last, " ") + "\n"
	}
	return strings.TrimRight(line, " ") + "\n" + s.wrap(last, continuation)
}

// layout holds the room that the columns of a table need.
type layout struct {
	// widths and least have the whole and the smallest width of each column but the last.
	widths, least []int
	// last is the room that the last column should get, and lastLeast the room that it must get.
	last, lastLeast int
}

func layoutOf(rows [][]string) (l layout) {
	hasSentences := false
	for _, row := range rows {
		for i, cell := range row[:len(row)-1] {
			if i == len(l.widths) {
				l.widths, l.least = append(l.widths, 0), append(l.least, minWord)
			}
			l.widths[i] = max(l.widths[i], width(cell))
			if i == 0 {
				l.least[i] = minName
			} else if strings.Contains(cell, " ") {
				l.least[i] = minPhrase
			}
		}

		last := row[len(row)-1]
		l.last, hasSentences = max(l.last, width(last)), hasSentences || strings.Count(last, " ") > 2
	}

	l.lastLeast = l.last
	if l.last > minPhrase {
		l.lastLeast = min(width(rows[0][len(rows[0])-1]), minWord) // for its heading
	}
	if hasSentences {
		l.last = l.lastLeast
	}
	return l
}

// within returns the widths of the columns that fit before the last one.
func (l layout) within(room int) []int {
	if widths, ok := l.shrink(len(l.widths), room-l.last); ok {
		return widths
	}
	for n := len(l.widths); ; n-- {
		if widths, ok := l.shrink(n, room-l.lastLeast); ok || n <= 1 {
			return widths
		}
	}
}

// shrink narrows the first n columns until they fit, each time the one with the most to spare.
func (l layout) shrink(n, room int) (widths []int, ok bool) {
	widths = slices.Clone(l.widths[:n])
	for _, w := range widths {
		room -= w + tightGap
	}

	for ; room < 0; room++ {
		widest, spare := 0, 0
		for i, w := range widths {
			if w-l.least[i] > spare {
				widest, spare = i, w-l.least[i]
			}
		}
		if spare == 0 {
			return widths, false
		}
		widths[widest]--
	}
	return widths, true
}

func width(text string) int { return utf8.RuneCountInString(text) }

// shorten cuts a cell near its beginning, since names, images and addresses differ most at their ends.
func shorten(cell string, most int) string {
	runes := []rune(cell)
	if len(runes) <= most {
		return cell
	}

	head := (most - 1) / 3
	return string(runes[:head]) + "…" + string(runes[len(runes)-(most-1-head):])
}

// wrap breaks a text between words at the terminal's width, and puts a margin before each line. A longer word stays whole, so
// that it can be copied.
func (s Style) wrap(text, margin string) string {
	var out, line string
	for word := range strings.FieldsSeq(text) {
		if line != "" && width(margin+line+word) > s.Width {
			out, line = out+margin+strings.TrimSpace(line)+"\n", ""
		}
		line += word + " "
	}
	return out + margin + strings.TrimSpace(line) + "\n"
}

// indentedTable is like [Style.Table], for a table below a heading.
func (s Style) indentedTable(rows [][]string) string {
	const margin = "  "
	s.Width -= len(margin)
	return indent(s.Table(rows), margin)
}

// wideIf returns a style whose tables keep their whole values, if wide is set.
func (s Style) wideIf(wide bool) Style {
	if wide {
		s.Width = 0
	}
	return s
}
