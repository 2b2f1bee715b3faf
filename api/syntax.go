package api

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"starling.dev/starling/internal/textfile"
)

// versionLine matches the directive for the next document. Every version is read as YAML 1.2.
var versionLine = regexp.MustCompile(`(\A(?:#.*\n|\n)*|\n\.\.\.\n)%YAML 1\.\d\n(?:#.*\n|\n)*\z`)

// needsEscape reports whether YAML forbids a character, or the parser would take it for a line break, as YAML 1.1 does.
func needsEscape(r rune) bool {
	return (r < ' ' && r != '\t') || strings.ContainsRune("\u0085\u2028\u2029\ufffe\uffff", r)
}

// body parses the document, once. It returns nil if the document is empty or has a fault.
func (d *document) body() (body *yaml.Node) {
	text := d.text
	if strings.Contains(text, "%YAML") {
		text = versionLine.ReplaceAllString(text, "$1")
	}

	if rest, ok := strings.CutPrefix(text, "---"); ok && textfile.IsJSON(rest) {
		text = "   " + rest // the columns stay
	}
	if !textfile.IsJSON(text) && !d.checkCharacters() {
		return nil
	}

	for root, err := range textfile.Documents(text) {
		switch {
		case err != nil:
			d.syntaxFault(err)
			return nil
		case isOmitted(root):
		case body != nil:
			d.fault(root, "", "another document begins here; separate documents with a line ---")
			return nil
		case !d.checkColons(root):
			return nil
		default:
			body = root
		}
	}
	return body
}

// checkCharacters reports the first character that needs an escape. It returns true if there is none.
func (d *document) checkCharacters() bool {
	for i, line := range d.lines {
		if at := strings.IndexFunc(line, needsEscape); at >= 0 {
			r, _ := utf8.DecodeRuneInString(line[at:])
			d.fault(&yaml.Node{Line: i + 1, Column: 1 + utf8.RuneCountInString(line[:at])}, "",
				fmt.Sprintf(`the line has the invisible character %U; remove it, or write \u%04x between double quotes`, r, r))
			return false
		}
	}
	return true
}

// Advice for colons between brackets.
const (
	needsSpace = "write a space after the colon"
	looseColon = "text with : at its end or before a space needs quotes around it"
)

// checkColons reports the first colon between brackets that YAML reads otherwise than people mean it. It returns true if there is none.
// In {http:8080} and {A:"x: y"} the colon is a part of the key, and [--bind, ::] ends with a map.
func (d *document) checkColons(n *yaml.Node) bool {
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 && i%2 == 0 && child.Style == 0 {
			_, rest, _ := strings.Cut(child.Value, ":")
			lacksValue, lacksBraces := isOmitted(n.Content[i+1]), n.Line == child.Line && n.Column == child.Column

			switch {
			case lacksValue && lacksBraces:
				d.fault(child, "", looseColon)
				return false
			case rest != "" && (lacksValue || strings.ContainsAny(rest[:1], `"'&*!`)):
				d.fault(child, "", needsSpace)
				return false
			}
		}
		if !d.checkColons(child) {
			return false
		}
	}
	return true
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
	previous := d.characterAt(&yaml.Node{Line: at.Line, Column: at.Column - 1})
	switch first := d.characterAt(begin); {
	case first == '*' && failed.Stage == yaml.ComposerStage:
		at, message = begin, "this document has no such anchor; "+needsQuotes(first)
	case strings.ContainsRune("*&!@`,?", first), strings.Contains(message, "cannot start any token") && unicode.IsPunct(first):
		at, message = begin, needsQuotes(first)
	case first == '{' && d.characterAt(at) == ':':
		message = looseColon
	case first == '{' && previous == ':':
		message = needsSpace
	case blanks != "":
		message = blanks
	case first == '"' && strings.Contains(message, "invalid Unicode"):
		message += `; write the character itself, or one escape such as \U0001F600`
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
