package textfile

import (
	"encoding/json/jsontext"
	"errors"
	"io"
	"iter"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Documents yields the root of each document of a text in JSON or YAML. It ends after an error.
func Documents(text string) iter.Seq2[*yaml.Node, error] {
	return func(yield func(*yaml.Node, error) bool) {
		if IsJSON(text) {
			r := jsonReader{dec: jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true)), text: text}
			yield(r.node())
			return
		}

		dec := yaml.NewDecoder(strings.NewReader(text))
		for {
			doc, err := nextDocument(dec)
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if len(doc.Content) > 0 && !yield(doc.Content[0], nil) {
				return
			}
		}
	}
}

// nextDocument runs the YAML parser. If that third-party parser panics, only this text is refused.
func nextDocument(dec *yaml.Decoder) (doc yaml.Node, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the YAML parser failed")
		}
	}()

	err = dec.Decode(&doc)
	return doc, err
}

// IsJSON reports whether a text is one value in JSON. As in YAML, duplicate keys are left to the reader of the tree.
func IsJSON(text string) bool {
	return jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true))
}

// jsonReader reads JSON into the nodes of YAML. The YAML parser would refuse or change some strings of JSON.
type jsonReader struct {
	dec  *jsontext.Decoder
	text string
	// offset is where the latest token begins. line and column are its position, from 0.
	offset, line, column int
}

// node reads the next value.
func (r *jsonReader) node() (*yaml.Node, error) {
	r.advance()
	token, err := r.dec.ReadToken()
	if err != nil {
		return nil, err
	}

	n := &yaml.Node{Line: r.line + 1, Column: r.column + 1}
	switch token.Kind() {
	case '{':
		n.Kind = yaml.MappingNode
	case '[':
		n.Kind = yaml.SequenceNode
	case '"':
		n.Kind, n.Tag, n.Style, n.Value = yaml.ScalarNode, "!!str", yaml.DoubleQuotedStyle, token.String()
		return n, nil
	default:
		n.Kind, n.Value = yaml.ScalarNode, token.String()
		return n, nil
	}

	for r.dec.PeekKind() != '}' && r.dec.PeekKind() != ']' {
		child, err := r.node()
		if err != nil {
			return nil, err
		}
		n.Content = append(n.Content, child)
	}
	_, err = r.dec.ReadToken()
	return n, err
}

// advance moves the position to the next token.
func (r *jsonReader) advance() {
	next := len(r.text) - len(strings.TrimLeft(r.text[r.dec.InputOffset():], " \t\r\n,:"))
	for _, c := range r.text[r.offset:next] {
		r.column++
		if c == '\n' {
			r.line, r.column = r.line+1, 0
		}
	}
	r.offset = next
}
