package api

import (
	"fmt"
	"strings"
)

// Problem is one fault of a spec.
type Problem struct {
	// Path is the path of the field, or empty for a fault of the whole document.
	Path string
	// Message says what is wrong and what to do.
	Message string
	// At is the position in the file, or the zero Position for a spec without a file.
	At Position
	// onKey is true if the fault is the last key of the path, not its value.
	onKey bool
}

// Position is a place in a file.
type Position struct {
	File string
	// Line and Column start at 1. Columns are characters.
	Line, Column int
	// Source is the text of the line.
	Source string
	// secret is true in a document that may hold secrets. Source is empty then.
	secret bool
}

// IsZero reports whether the position is unknown.
func (p Position) IsZero() bool { return p.Line == 0 }

// String returns the problem. If its position is known, the line follows with a caret below it.
func (p Problem) String() string {
	text := p.Message
	if p.Path != "" {
		text = p.Path + ": " + text
	}
	if p.At.IsZero() {
		return text
	}
	if p.At.secret {
		return fmt.Sprintf("%s:%d:%d: %s", p.At.File, p.At.Line, p.At.Column, text)
	}
	return fmt.Sprintf("%s:%d:%d: %s\n%s", p.At.File, p.At.Line, p.At.Column, text, p.At.caret())
}

// maxSource is the maximum number of characters of a line that are shown.
const maxSource = 160

// caret returns the line, or the part of it near the column, with a caret below the column.
func (p Position) caret() string {
	number := fmt.Sprintf("%4d", p.Line)
	source, column := window([]rune(p.Source), p.Column-1)
	return fmt.Sprintf("%s | %s\n%s | %s^", number, string(source), strings.Repeat(" ", len(number)), blank(source[:column]))
}

// window returns the part of a line that contains the column, and the column's index in it.
func window(line []rune, column int) (piece []rune, at int) {
	column = max(0, min(column, len(line)))
	start := 0
	if len(line) > maxSource {
		start = max(0, min(column-maxSource/2, len(line)-maxSource))
	}
	return line[start:min(len(line), start+maxSource)], column - start
}

// blank returns spaces as wide as the text. Tabs stay tabs.
func blank(text []rune) string {
	return strings.Map(func(r rune) rune {
		if r == '\t' {
			return r
		}
		return ' '
	}, string(text))
}
