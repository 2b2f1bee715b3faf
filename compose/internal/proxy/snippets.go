package proxy

import (
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/internal/lazy"
)

var (
	snippetName = lazy.Regexp(`^\((\S+)\)$`)
	// snippetArgument matches the placeholder for one argument of an import, or for all from one on.
	snippetArgument = lazy.Regexp(`\{args(?:\.(\d+)|\[(\d+)\]|\[(\d*):\])\}`)
)

// maxImported bounds the bytes that the imports of one block insert, which each level may multiply.
const maxImported = 1 << 18

// snippet is a named block that others import.
type snippet struct {
	owner string // the service with its labels, or "" for a Caddyfile
	block []directive
}

// snippets holds snippets by name. One with two definitions is nil: caddy-docker-proxy merges them, or drops one.
type snippets map[string]*snippet

// define adds a block if its address names a snippet, and reports whether it does.
func (all snippets) define(owner, address string, block []directive) bool {
	m := snippetName().FindStringSubmatch(address)
	if m == nil {
		return false
	}

	if earlier, ok := all[m[1]]; !ok {
		all[m[1]] = &snippet{owner, block}
	} else if earlier != nil && !slices.EqualFunc(earlier.block, block, directive.equal) {
		all[m[1]] = nil
	}
	return true
}

// importer replaces the imports in one block of a service.
type importer struct {
	snippets snippets
	service  string
	inserted int // bytes
}

// expand returns directives with the content of each snippet in the place of its import. Any other import stays, as that of a file.
func (im *importer) expand(list []directive, depth int) (out []directive) {
	for _, d := range list {
		args := words(d.args)
		if d.name != "import" || len(args) == 0 || im.snippets[args[0]] == nil || depth > maxNesting || im.inserted > maxImported {
			d.block = im.expand(d.block, depth)
			out = append(out, d)
			continue
		}

		s := im.snippets[args[0]]
		var content []directive
		for _, inner := range s.block {
			content = append(content, inner.mapped(func(text string) string {
				if s.owner != im.service { // its upstreams are those of another container
					text = strings.ReplaceAll(text, "{{", "{{of another service: ")
				}
				return im.withArguments(text, args[1:])
			}))
		}
		out = append(out, im.expand(im.withBlock(content, d.block), depth+1)...)
	}
	return out
}

// withArguments replaces the placeholders for the arguments of an import. As in Caddy, one without an argument stays.
func (im *importer) withArguments(text string, args []string) string {
	im.inserted += len(text) + 1
	return snippetArgument().ReplaceAllStringFunc(text, func(placeholder string) string {
		m := snippetArgument().FindStringSubmatch(placeholder)
		index, _ := strconv.Atoi(m[1] + m[2] + m[3]) // {args[:]} begins at 0

		value := placeholder
		switch isRange := m[1]+m[2] == ""; {
		case im.inserted > maxImported:
			value = "{too long}"
		case isRange && index <= len(args):
			value = strings.Join(args[index:], " ")
		case index < len(args):
			value = Unquote(args[index])
		}
		im.inserted += len(value)
		return value
	})
}

// withBlock puts the block of an import in the place of each {block}.
func (im *importer) withBlock(content, block []directive) (out []directive) {
	for _, d := range content {
		if d.name != "{block}" || im.inserted > maxImported {
			d.block = im.withBlock(d.block, block)
			out = append(out, d)
			continue
		}

		for _, given := range block {
			out = append(out, given.mapped(func(text string) string {
				im.inserted += len(text) + 1
				return text
			}))
		}
	}
	return out
}
