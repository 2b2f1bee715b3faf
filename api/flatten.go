package api

import (
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// member is an entry of a map.
type member struct {
	name       string
	key, value *yaml.Node
}

// textOf returns the text of the member with the name, or "".
func textOf(members []member, name string) string {
	for _, m := range members {
		if m.name == name {
			return m.value.Value
		}
	}
	return ""
}

// enter returns the node that n stands for, and counts it. It returns nil if that exceeds a limit, or
// if the node has a tag that would change its meaning.
func (d *document) enter(path string, n *yaml.Node, depth int) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	d.expanded += 1 + len(n.Value)

	switch {
	case d.expanded > maxExpanded:
		return nil
	case depth > maxDepth:
		d.fault(n, path, "this is nested too deeply; the limit is "+strconv.Itoa(maxDepth)+" levels")
		return nil
	case d.hasOtherTag(n):
		d.fault(n, path, "tags are not supported, except !!str; "+needsQuotes('!'))
		return nil
	}
	return n
}

var plainTags = map[yaml.Kind]string{yaml.ScalarNode: "!!str", yaml.SequenceNode: "!!seq", yaml.MappingNode: "!!map"}

// hasOtherTag reports whether a node has a tag that is not one of plainTags. The parser drops the tag "!".
func (d *document) hasOtherTag(n *yaml.Node) bool {
	if n.Style&yaml.TaggedStyle != 0 {
		return n.Tag != plainTags[n.Kind]
	}
	return n.Kind == yaml.ScalarNode && n.Style == 0 && d.characterAt(n) == '!'
}

// flattenMember adds the fields of a member of the map at path.
func (d *document) flattenMember(path string, m member, depth int) {
	path = Child(path, m.name)
	d.expanded += len(path)
	d.keys[path] = d.position(m.key)

	n := d.enter(path, m.value, depth+1)
	if n == nil {
		return
	}

	if n.Kind != yaml.MappingNode {
		d.values[path] = d.position(n)
		if text, ok := d.value(path, n, depth+1); ok {
			d.fields[path] = text
		}
		if sort := sortOf(d.fields[path]); sort == "a number" || sort == "a truth value" {
			d.typed[path] = n.Value
		}
		return
	}

	members := d.members(path, n, depth+1)
	for _, inner := range members {
		d.flattenMember(path, inner, depth+1)
	}
	if len(members) == 0 {
		d.values[path], d.fields[path] = d.position(n), emptyMap
	}
}

// members returns the entries of a map, followed by those that its merge keys add.
func (d *document) members(path string, n *yaml.Node, depth int) []member {
	var own, merged []member
	seen := map[string]*yaml.Node{}

	for i := 0; i < len(n.Content); i += 2 {
		m, ok := d.member(path, n, i, depth)
		switch {
		case !ok:
		case m.name == "<<" && m.key.Style == 0:
			merged = append(merged, d.merge(path, m.value, depth+1)...)
		case seen[m.name] != nil:
			d.fault(m.key, Child(path, m.name), "duplicate key; the first one is in line "+lineOf(d.position(seen[m.name])))
		default:
			seen[m.name] = m.key
			own = append(own, m)
		}
	}

	for _, m := range merged {
		if seen[m.name] == nil {
			seen[m.name] = m.key
			own = append(own, m)
		}
	}
	return own
}

// member returns the entry of a map whose key is at index i. Numbers and booleans keep their notation.
func (d *document) member(path string, n *yaml.Node, i, depth int) (member, bool) {
	key, value := d.enter(path, n.Content[i], depth), n.Content[i+1]
	if key == nil {
		return member{}, false
	}
	if key.Kind != yaml.ScalarNode {
		d.fault(key, path, "write the key as plain text; "+needsQuotes(d.characterAt(key)))
		return member{}, false
	}
	return member{key.Value, key, value}, true
}

// merge returns the members of the value of a merge key: a map, or a list of maps.
func (d *document) merge(path string, value *yaml.Node, depth int) (members []member) {
	n := d.enter(path, value, depth)
	switch {
	case n == nil:
	case n.Kind == yaml.MappingNode:
		members = d.members(path, n, depth)
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			members = append(members, d.merge(path, item, depth+1)...)
		}
	default:
		d.fault(value, path, "<< takes a map or a list of maps, as in <<: *defaults")
	}
	return members
}

// value returns the JSON text of a node. A number keeps its notation, even if that is not valid
// JSON; the field's type judges it later.
func (d *document) value(path string, n *yaml.Node, depth int) (string, bool) {
	if n.Kind == yaml.ScalarNode {
		return scalarJSON(n), true
	}

	var items []member
	open, closing := "[", "]"
	if n.Kind == yaml.MappingNode {
		items = d.members(path, n, depth)
		open, closing = "{", "}"
	} else {
		for _, item := range n.Content {
			items = append(items, member{value: item})
		}
	}

	texts := make([]string, len(items))
	for i, item := range items {
		inner := d.enter(path, item.value, depth+1)
		if inner == nil {
			return "", false
		}

		text, ok := d.value(path, inner, depth+1)
		if !ok {
			return "", false
		}
		if item.key != nil {
			text = Str(item.name) + ":" + text
		}
		texts[i] = text
	}
	return open + strings.Join(texts, ",") + closing, true
}

func scalarJSON(n *yaml.Node) string {
	if n.Style != 0 { // quotes, a block or !!str
		return Str(n.Value)
	}

	switch n.Value {
	case "", "~", "null", "Null", "NULL":
		return "null"
	case "true", "True", "TRUE", "false", "False", "FALSE":
		return strings.ToLower(n.Value)
	case ".inf", ".Inf", ".INF", "-.inf", "-.Inf", "-.INF", ".nan", ".NaN", ".NAN":
		return n.Value
	}
	if isNumber(n.Value) {
		return n.Value
	}
	return Str(n.Value)
}

var (
	integerNotation  = regexp.MustCompile(`^[-+]?(0x[[:xdigit:]]+|0o[0-7]+|0b[01]+|[0-9]+)$`)
	fractionNotation = regexp.MustCompile(`^[-+]?[0-9]*\.[0-9]*([eE][-+]?[0-9]+)?$`)
)

// isNumber reports whether text without quotes is a number of 64 bits. Dates and 1e3 are text.
func isNumber(text string) bool {
	if strings.IndexByte("+-.0123456789", text[0]) < 0 {
		return false
	}

	text = strings.ReplaceAll(text, "_", "")
	if fractionNotation.MatchString(text) {
		_, err := strconv.ParseFloat(text, 64)
		return err == nil
	}

	_, signed := strconv.ParseInt(text, 0, 64)
	_, unsigned := strconv.ParseUint(text, 0, 64)
	return integerNotation.MatchString(text) && (signed == nil || unsigned == nil)
}
