package api

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// document is one YAML document on its way to a Spec. It is first flattened without regard to its
// kind, so that the following steps are the same for YAML, JSON and fields.
type document struct {
	hasNamespace bool // it names its namespace

	file     string
	line     int // lines of the file before this document
	text     string
	lines    []string // of the text
	fields   Fields
	keys     map[string]Position // position of a path's last key
	values   map[string]Position // position of a path's value
	typed    map[string]string   // the text of each number and truth value, by path
	problems []Problem
	found    bool // the document is not empty
	secret   bool // it may hold secrets, so problems must not quote it
	listed   bool // it is an item of a list in JSON
	exported bool // it has the form of `peer get -o json`
	expanded int  // bytes of the paths and values read so far, with those of an alias each time

	characters [][]rune // of each line; nil until characterAt needs them
}

// maxDepth limits how deep maps and lists may be nested. No table comes near it.
const maxDepth = 32

// maxExpanded limits document.expanded, and so the work that aliases can cause.
const maxExpanded = 2 * maxDocument

func newDocument(file string, line int, text string) *document {
	return &document{
		file: file, line: line, text: text, fields: Fields{},
		keys: map[string]Position{}, values: map[string]Position{}, typed: map[string]string{},
	}
}

// parse flattens the document. It returns false if the document has only comments, can't be parsed,
// or is a listed object that a loop created; another cluster's loops create their own.
func (d *document) parse() (found bool) {
	d.lines = strings.Split(d.text, "\n")
	isSecret := secretKind.MatchString(d.text)

	d.secret = isSecret || !kindLine.MatchString(d.text) // broken text without a kind may be a Compose file, with passwords
	body := d.body()
	if body == nil {
		return false
	}

	d.secret = isSecret
	if body.Kind != yaml.MappingNode {
		d.fault(body, "", "a document is a map; begin it with kind: and name:")
		return false
	}

	top := d.members("", body, 0)
	d.exported = textOf(top, "id") != "" && textOf(top, "rev") != ""
	if d.exported && d.listed && strings.HasPrefix(textOf(top, "creator"), LoopAuthor) {
		return false
	}

	for _, m := range top {
		holdsAnchors := strings.HasPrefix(m.name, "x-")
		if !holdsAnchors && !(d.exported && slices.Contains(observed, m.name)) {
			d.flattenMember("", m, 0)
		}
	}
	return true
}

// observed lists the members that `peer get -o json` prints beside a spec.
var observed = []string{"id", "rev", "verdict", "phase", "creator", "created", "deleting", "conflicts", "status"}

// position converts the position of a node in the document into one in the file.
func (d *document) position(n *yaml.Node) Position {
	p := Position{File: d.file, Line: d.line + 1, Column: 1, secret: d.secret}
	if n != nil && n.Line > 0 {
		p.Line, p.Column = d.line+n.Line, max(n.Column, 1)
	}
	if i := p.Line - d.line - 1; i >= 0 && i < len(d.lines) && !d.secret {
		p.Source = d.lines[i]
	}
	return p
}

func (d *document) fault(n *yaml.Node, path, message string) {
	d.problems = append(d.problems, Problem{Path: path, Message: message, At: d.position(n)})
}

// locate fills in the positions of problems. A path that is not in the file gets the position of
// its nearest ancestor.
func (d *document) locate(problems []Problem) []Problem {
	for i := range problems {
		p := &problems[i]
		if at, ok := d.values[p.Path]; ok && !p.onKey {
			p.At = at
			continue
		}
		p.At = d.nearest(p.Path)
	}
	return problems
}

func (d *document) nearest(path string) Position {
	segments, err := Split(path)
	for n := len(segments); err == nil && n > 0; n-- {
		if at, ok := d.keys[Join(segments[:n]...)]; ok {
			return at
		}
	}
	return d.position(nil)
}
