package api

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// tightComment matches a # that may begin a comment right after a closing quote or bracket.
var tightComment = regexp.MustCompile(`["'\]}]#`)

// maxTightComments limits the repairs of one document, since each takes a run of the parser.
const maxTightComments = 32

// spaceComments adds the missing spaces in "a"#comment and [a]#comment. Only the parser knows that such a # is outside of any
// text, and it stops there.
func spaceComments(text string, m mask) string {
	for i := 0; i < maxTightComments && tightComment.MatchString(text); i++ {
		var failed *yaml.LoadError
		err := yaml.NewDecoder(strings.NewReader(m.hide(text))).Decode(new(yaml.Node))
		if !errors.As(err, &failed) {
			break
		}

		at := offsetOf(text, failed.Mark.Line, failed.Mark.Column)
		if at == 0 || at == len(text) || !tightComment.MatchString(text[at-1:at+1]) {
			break
		}
		text = text[:at] + " " + text[at:]
	}
	return text
}

// offsetOf returns the byte offset of a line and a column, which count from 1. It is at most the length of the text.
func offsetOf(text string, line, column int) int {
	rest := text
	for range line - 1 {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	for range column - 1 {
		_, size := utf8.DecodeRuneInString(rest)
		rest = rest[size:]
	}
	return len(text) - len(rest)
}
