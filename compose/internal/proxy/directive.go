package proxy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/internal/lazy"
)

var (
	// labelPart matches a directive in the key of a label. A number in front orders it, and one behind tells namesakes apart.
	labelPart = lazy.Regexp(`(?s)^(?:(\d+)_)?(.*?)(?:_\d+)?$`)
	// caddyToken matches a word of a Caddyfile, a template of a label, or the end of a line.
	caddyToken = lazy.Regexp(`"(?:\\.|[^"\\])*"|` + "`[^`]*`" + `|\{\{.*?\}\}|\S+|\n`)
)

// maxNesting bounds the depth of blocks and of imports, which may form a cycle.
const maxNesting = 16

// directive is a line of a Caddyfile with its block. That of a site has the addresses as its arguments.
type directive struct {
	name, args string
	block      []directive
}

func (d directive) equal(other directive) bool {
	return d.name == other.name && d.args == other.args && slices.EqualFunc(d.block, other.block, directive.equal)
}

// mapped returns the directive with a function applied to all its names and arguments.
func (d directive) mapped(f func(string) string) directive {
	out := directive{name: f(d.name), args: f(d.args)}
	for _, inner := range d.block {
		out.block = append(out.block, inner.mapped(f))
	}
	return out
}

// directivesOf returns the directives of the labels below a block, in the order that caddy-docker-proxy gives them.
func directivesOf(labels Settings, depth int) (list []directive) {
	if depth > maxNesting {
		return []directive{{name: "nested-too-deeply"}}
	}

	parts := map[string]bool{}
	for key := range labels {
		part, _, _ := strings.Cut(key, ".")
		parts[part] = true
	}
	order := func(part string) int {
		n, err := strconv.Atoi(labelPart().FindStringSubmatch(part)[1])
		if err != nil {
			return 1 << 30
		}
		return n
	}

	byOrder := func(a, b string) int { return cmp.Or(order(a)-order(b), strings.Compare(a, b)) }
	for _, part := range slices.SortedFunc(maps.Keys(parts), byOrder) {
		name := labelPart().FindStringSubmatch(part)[2]
		list = append(list, directive{name, strings.TrimSpace(labels[part]), directivesOf(labels.Below(part), depth+1)})
	}
	return list
}

// addTo writes the directive as labels, under a key.
func (d directive) addTo(labels Settings, key string) {
	if d.args != "" || len(d.block) == 0 {
		labels[key] = d.args
	}

	count := map[string]int{}
	for _, inner := range d.block {
		part := inner.name
		count[part]++
		if count[part] > 1 {
			part = fmt.Sprint(part, "_", count[part])
		}
		inner.addTo(labels, key+"."+part)
	}
}

// words splits arguments. Quotes stay.
func words(args string) []string {
	return slices.DeleteFunc(caddyToken().FindAllString(args, -1), func(word string) bool { return word == "\n" })
}

// Unquote returns an argument of Caddy without the quotes around it.
func Unquote(word string) string {
	if len(word) >= 2 && word[0] == word[len(word)-1] && (word[0] == '"' || word[0] == '`') {
		return word[1 : len(word)-1]
	}
	return word
}

// parseCaddyfile returns the blocks of a Caddyfile without comments, and whether it understands all lines. The global
// block has no name.
func parseCaddyfile(text string) (blocks []directive, isPlain bool) {
	open := []directive{{}} // the file, and the blocks that have yet to end
	add := func(d directive) { open[len(open)-1].block = append(open[len(open)-1].block, d) }

	var line []string
	for _, token := range caddyToken().FindAllString(text+"\n", -1) {
		if token != "\n" {
			line = append(line, token)
			continue
		}

		switch last := len(line) - 1; {
		case last < 0:
		case last == 0 && line[0] == "}" && len(open) > 1:
			ended := open[len(open)-1]
			open = open[:len(open)-1]
			add(ended)
		case slices.Contains(line, "}"), slices.Contains(line[:last], "{"), line[last] == `\`, strings.HasPrefix(line[last], "<<"),
			len(open) > maxNesting:
			return nil, false
		case line[last] == "{":
			open = append(open, directiveOf(line[:last]))
		default:
			add(directiveOf(line))
		}
		line = nil
	}

	if len(open) > 1 {
		return nil, false
	}
	return open[0].block, true
}

func directiveOf(line []string) directive {
	if len(line) == 0 {
		return directive{}
	}
	return directive{name: line[0], args: strings.Join(line[1:], " ")}
}
