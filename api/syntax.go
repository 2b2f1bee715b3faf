package api

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"

	"starling.dev/starling/internal/textfile"
)

// versionLine matches the directive for the next document. Every version is read as YAML 1.2.
var versionLine = regexp.MustCompile(`(\A(?:#.*\n|\n)*|\n\.\.\.\n)%YAML 1\.\d\n(?:#.*\n|\n)*\z`)

// body runs the YAML parser. It returns nil if the document is empty or has a fault. If that
// third-party parser panics, only this document is refused.
func (d *document) body() (body *yaml.Node) {
	defer func() {
		if r := recover(); r != nil {
			d.fault(nil, "", "the document can't be read as YAML")
			body = nil
		}
	}()

	text := d.text
	if strings.Contains(text, "%YAML") {
		text = versionLine.ReplaceAllString(text, "$1")
	}

	mask, ok := newMask(text)
	if !ok {
		d.fault(nil, "", "the document has characters of every plane of Unicode; encode binary data, for example with base64")
		return nil
	}

	if spaced := spaceColons(spaceComments(text, mask), mask); spaced != text {
		text, d.lines = spaced, strings.Split(spaced, "\n") // the parser's columns refer to these lines
	}

	dec := yaml.NewDecoder(strings.NewReader(mask.hide(text)))
	for {
		var doc yaml.Node
		err := dec.Decode(&doc)
		if errors.Is(err, io.EOF) {
			return body
		}
		if err != nil {
			d.syntaxFault(err)
			return nil
		}

		if len(doc.Content) == 0 || isOmitted(doc.Content[0]) {
			continue
		}
		if body != nil {
			d.fault(doc.Content[0], "", "another document begins here; separate documents with a line ---")
			return nil
		}
		body = doc.Content[0]
		mask.restore(body)
	}
}

// isOmitted reports whether nothing is written in the place of a node.
func isOmitted(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && n.Style == 0 && n.Value == ""
}

// syntaxFault reports an error of the parser, with advice for the usual causes.
func (d *document) syntaxFault(err error) {
	var failed *yaml.LoadError
	if !errors.As(err, &failed) {
		d.fault(nil, "", "the document can't be read as YAML")
		return
	}

	at := &yaml.Node{Line: failed.Mark.Line, Column: failed.Mark.Column}
	begin := &yaml.Node{Line: failed.ContextMark.Line, Column: failed.ContextMark.Column}
	if begin.Line == 0 {
		begin = at
	}

	message, blanks := failed.Message, textfile.BlankAdvice(d.text, at.Line)
	switch first := d.characterAt(begin); {
	case first == '*' && failed.Stage == yaml.ComposerStage:
		at, message = begin, "this document has no such anchor; "+needsQuotes(first)
	case strings.ContainsRune("*&!@`", first):
		at, message = begin, needsQuotes(first)
	case blanks != "":
		message = blanks
	case first == '"' && strings.Contains(message, "escape"): // the YAML parser's errors have no codes
		message += `; write \\ for a backslash, or use single quotes`
	case (first == '"' || first == '\'') && failed.Stage == yaml.ScannerStage && begin != at:
		at, message = begin, "the quote is not closed"
	case (first == '[' || first == '{') && at.Line >= len(d.lines):
		at, message = begin, "the bracket is not closed"
	case begin.Line < at.Line && begin.Line > 0:
		message += fmt.Sprintf(" %s that begins in line %d", failed.ContextMsg, d.line+begin.Line)
	}
	d.fault(at, "", "this is not YAML: "+message)
}

func needsQuotes(first rune) string {
	return fmt.Sprintf("text that begins with %c needs quotes around it", first)
}

// characterAt returns the character at the position of a node, or 0.
func (d *document) characterAt(n *yaml.Node) rune {
	if n.Line < 1 || n.Line > len(d.lines) {
		return 0
	}

	if d.characters == nil {
		for _, line := range d.lines {
			d.characters = append(d.characters, []rune(line))
		}
	}

	line := d.characters[n.Line-1]
	if n.Column < 1 || n.Column > len(line) {
		return 0
	}
	return line[n.Column-1]
}
