package api

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/internal/textfile"
)

// Render returns an object as YAML, with its fields in the order of the table. ParseYAML returns
// the same fields again. Fields that loops own follow as a comment, so that people can edit and
// apply the text.
func (c *Catalog) Render(k Key, f Fields) []byte {
	w := &yamlWriter{}
	w.line(0, "kind: "+k.Kind)
	w.line(0, "name: "+scalar(k.Name))
	if k.Namespace != "" && k.Namespace != DefaultNamespace {
		w.line(0, "namespace: "+scalar(k.Namespace))
	}
	var root *node
	if s := c.schemas[k.Kind]; s != nil {
		root = s.root()
	}
	people, loops := c.byOwner(k.Kind, f)
	w.members(0, root, ToTree(people))
	if len(loops) > 0 {
		w.prefix = "# "
		w.members(0, root, ToTree(loops))
	}
	return []byte(textfile.Escape(w.b.String()))
}

// byOwner separates the fields of people from those of loops.
func (c *Catalog) byOwner(kind string, f Fields) (people, loops Fields) {
	people, loops = Fields{}, Fields{}
	for path, v := range f {
		if c.OwnerOf(kind, path) == People && !Below(path, "status") {
			people[path] = v
		} else {
			loops[path] = v
		}
	}
	return people, loops
}

type yamlWriter struct {
	b      bytes.Buffer
	prefix string
}

func (w *yamlWriter) line(depth int, text string) {
	w.b.WriteString(w.prefix)
	for range depth {
		w.b.WriteString("  ")
	}
	w.b.WriteString(text)
	w.b.WriteByte('\n')
}

// members writes the members of a map, one below another.
func (w *yamlWriter) members(depth int, n *node, tree map[string]any) {
	for _, key := range n.sortKeys(tree) {
		var below *node
		if n != nil {
			below = n.child(escape(key))
		}
		if m, ok := tree[key].(map[string]any); ok {
			w.line(depth, scalar(key)+":")
			w.members(depth+1, below, m)
			continue
		}
		w.value(depth, scalar(key)+": ", below, tree[key])
	}
}

// sortKeys returns the keys of a map in the order of the table, followed by all other keys sorted
// by name.
func (n *node) sortKeys(tree map[string]any) []string {
	var ordered, others []string
	if n != nil {
		for _, c := range n.children {
			if _, ok := tree[c.name]; ok && c.name != "*" {
				ordered = append(ordered, c.name)
			}
		}
	}
	for key := range tree {
		if !slices.Contains(ordered, key) {
			others = append(others, key)
		}
	}
	slices.Sort(others)
	return append(ordered, others...)
}

// value writes one field. head is its key and the colon.
func (w *yamlWriter) value(depth int, head string, n *node, v any) {
	switch v := v.(type) {
	case string:
		if n != nil && n.field != nil && n.field.plainText(v) {
			w.line(depth, head+v)
			return
		}
		if strings.Contains(v, "\n") && isBlock(v) {
			w.block(depth, head, v)
			return
		}
		w.line(depth, head+scalar(v))
	case []any:
		w.list(depth, head, v)
	default:
		w.line(depth, head+inline(v))
	}
}

// plainText reports whether a value needs no quotes because of its field's type. For example, an
// amount of cpu may look like a number.
func (f *Field) plainText(v string) bool {
	switch f.Type {
	case TypeCPU, TypeBytes, TypeDuration:
		_, err := f.Normalize(Str(v))
		return err == nil
	}
	return false
}

// maxFlow is the maximum length of a list on one line.
const maxFlow = 76

// list writes a list on one line if it fits, and otherwise one item per line.
func (w *yamlWriter) list(depth int, head string, items []any) {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = inline(item)
	}
	flow := "[" + strings.Join(texts, ", ") + "]"
	if len(head)+len(flow)+2*depth <= maxFlow || len(items) == 0 {
		w.line(depth, head+flow)
		return
	}
	w.line(depth, strings.TrimSuffix(head, " "))
	for _, text := range texts {
		w.line(depth, "- "+text)
	}
}

// inline returns any value on one line.
func inline(v any) string {
	if s, ok := v.(string); ok {
		return scalar(s)
	}
	return encodeJSON(v)
}

// plainScalar matches strings that never need quotes in YAML. They begin like a word, an option or
// a path, and contain nothing that could end them.
var plainScalar = regexp.MustCompile(`^(--?[A-Za-z]|[A-Za-z/])[A-Za-z0-9_./@+=-]*(:[A-Za-z0-9_./@+=-]+)*$`)

// scalar returns a string without quotes if every YAML parser, old or new, reads it as a string,
// and with JSON quotes otherwise.
func scalar(s string) string {
	if !plainScalar.MatchString(s) {
		return Str(s)
	}
	switch strings.ToLower(s) {
	case "true", "false", "yes", "no", "on", "off", "y", "n", "null":
		return Str(s)
	}
	return s
}

// blockLine matches a line that a literal block preserves.
var blockLine = regexp.MustCompile(`^[^\s\x00-\x1f\x7f-\x9f][^\x00-\x1f\x7f-\x9f\x{2028}\x{2029}\x{feff}]*$`)

// isBlock reports whether a text with several lines can be written as a literal block.
func isBlock(s string) bool {
	for line := range strings.SplitSeq(strings.TrimSuffix(s, "\n"), "\n") {
		if !blockLine.MatchString(line) || strings.HasSuffix(line, " ") || strings.ContainsFunc(line, textfile.Invisible) {
			return false
		}
	}
	return true
}

func (w *yamlWriter) block(depth int, head, s string) {
	text, found := strings.CutSuffix(s, "\n")
	mark := "|-"
	if found {
		mark = "|"
	}
	w.line(depth, head+mark)
	for line := range strings.SplitSeq(text, "\n") {
		w.line(depth+1, line)
	}
}
