package envfile

import (
	"iter"
	"strings"
	"unicode"
)

// statement is NAME=VALUE, NAME: VALUE, or a name alone, which takes its value from outside.
type statement struct {
	text     string
	comment  string // the end of the text, if a comment follows a value without quotes
	line     int    // where it begins, from 1
	assigns  bool   // it has a value
	literal  bool   // the value is in single quotes
	unclosed bool   // the file ends within the quotes
	trailing bool   // text that is no assignment follows the closing quote
	// keepsComment means that the value has a # after a tab, or after nothing but blanks. It only looks like a comment.
	keepsComment bool
}

// statements splits a file where Compose's parser does, and leaves out the comments.
func statements(text string) iter.Seq[statement] {
	return func(yield func(statement) bool) {
		line := 1
		skip := func(n int) {
			line += strings.Count(text[:n], "\n")
			text = text[n:]
		}

		for {
			skip(len(text) - len(strings.TrimLeftFunc(text, unicode.IsSpace)))
			if text == "" {
				return
			}
			if text[0] == '#' {
				skip(lineLength(text))
				continue
			}

			s := firstStatement(text)
			s.line = line
			if !yield(s) {
				return
			}
			skip(len(s.text))
		}
	}
}

func lineLength(text string) int {
	line, _, _ := strings.Cut(text, "\n")
	return len(line)
}

func firstStatement(text string) statement {
	separator := strings.IndexAny(text, "=:\n")
	if separator < 0 || text[separator] == '\n' {
		return statement{text: text[:lineLength(text)]}
	}

	value := strings.TrimLeft(text[separator+1:], "\t\v\f\r \u0085\u00a0")
	if value == "" || (value[0] != '"' && value[0] != '\'') {
		kept, comment, _ := strings.Cut(value[:lineLength(value)], " #")
		indented := len(value) < len(text[separator+1:])
		keepsComment := strings.Contains(kept, "\t#") || (indented && strings.HasPrefix(kept, "#"))
		return statement{text: text[:lineLength(text)], comment: comment, assigns: true, keepsComment: keepsComment}
	}

	for i := 1; i < len(value); i++ {
		switch value[i] {
		case '\\':
			i++
		case value[0]:
			rest := value[i+1:]
			return statement{text: text[:len(text)-len(rest)], assigns: true, literal: value[0] == '\'', trailing: isStray(rest)}
		}
	}
	return statement{text: text, assigns: true, unclosed: true}
}

// isStray reports whether the line at the beginning of a text has a word that is neither assigned nor a comment.
func isStray(text string) bool {
	end := strings.IndexAny(text, "=#\n")
	if end < 0 {
		end = len(text)
	} else if text[end] == '=' {
		return false
	}
	return strings.TrimSpace(text[:end]) != ""
}
