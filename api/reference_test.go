package api

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
)

// Reference returns the documentation of all kinds in Markdown, by file name. example returns a spec of a kind.
func (c *Catalog) Reference(example func(kind string) string) map[string]string {
	pages := map[string]string{}
	var b strings.Builder
	b.WriteString(referenceHead)
	for _, k := range c.kinds {
		file := "kinds/" + strings.ToLower(k.Name) + ".md"
		pages[file] = c.schemas[k.Name].reference(example(k.Name), c.schemas[k.Children])
		summary, _, _ := strings.Cut(k.Doc, ". ")
		fmt.Fprintf(&b, "| [%s](%s) | %s. |\n", k.Name, file, strings.TrimSuffix(summary, "."))
	}

	b.WriteString(referenceBody)
	for i := range metaFields {
		f := &metaFields[i]
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", f.Path, requiredText(f), f.Doc)
	}
	pages["kinds.md"] = b.String() + "\n" + referenceFiles
	return pages
}

// referenceFiles is the last section of kinds.md.
//
//go:embed testdata/files.txt
var referenceFiles string

const referenceHead = `# Kinds and their fields

<!-- Generated from the tables in kinds/; a test keeps it current. -->

| kind | purpose |
|---|---|
`

const referenceBody = `
Every object has a kind, a name and fields. Each field has one owner: people write the spec and the
lifecycle, and one loop writes each field of the status. Defaults are shown when you read an object, but never
stored. ` + "`peer explain pod.spec.containers.*.image`" + ` prints one entry of these pages.

In a path, ` + "`*`" + ` stands for a key of a map. Maps merge by key; a list is one value.

| type | how it is written |
|---|---|
| cpu | cores, or thousandths of a core with m: ` + "`2`, `500m`" + ` |
| bytes | a whole number with Ki, Mi, Gi, Ti (1024) or k, M, G, T (1000), or none: ` + "`64Mi`" + ` |
| duration | whole numbers with h, m, s, ms, us or ns: ` + "`10s`, `1h30m`" + ` |
| port | 1 to 65535 |
| time | RFC 3339 in UTC |
| name | 1 to 63 of a-z, 0-9 and -, without - at the beginning or end |
| label | 1 to 63 letters and digits, with -, _ or . between them; a domain name and / may precede it |

Only cpu takes a fraction, as in 0.5. Where a field takes a string, put quotes around a number; a value of env needs none.

## Every document

| field | required | meaning |
|---|---|---|
`

func requiredText(f *Field) string {
	if f.Required {
		return "yes"
	}
	return "no"
}

// reference returns the page of a kind. child is the kind of its children, or nil. The fields that it shares with them stand on
// their page only.
func (s *schema) reference(example string, child *schema) string {
	var b strings.Builder
	k := s.kind
	fmt.Fprintf(&b, "# %s\n\n<!-- Generated from the kind's folder in kinds/; a test keeps it current. -->\n\n%s\n", k.Name, k.Doc)
	if !k.Namespaced {
		fmt.Fprintf(&b, "\nA %s has no namespace.\n", k.Name)
	}
	fmt.Fprintf(&b, "\n```yaml\n%s```\n\n[Kinds](../kinds.md) explains the types, and the fields of every document.\n", example)

	for _, part := range []string{"spec", "lifecycle", "status"} {
		n := s.lookup(part)
		if n == nil {
			continue
		}

		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n", part, n.group.Doc)
		rows := n.children
		if child != nil && part == "spec" {
			rows = s.withoutShared(&b, child)
		}
		b.WriteString("| field | type | default | owner | meaning |\n|---|---|---|---|---|\n")
		referenceRows(&b, rows)
	}
	return b.String()
}

// withoutShared refers to the fields of the spec that the children have too, and returns the others.
func (s *schema) withoutShared(b *strings.Builder, child *schema) []*node {
	var lacking []string
	for _, n := range child.lookup("spec").children {
		if s.lookup(n.path) == nil {
			lacking = append(lacking, "`"+n.path+"`")
		}
	}
	name := child.kind.Name
	fmt.Fprintf(b, "It has the fields of [the spec of a %s](%s.md#spec), except %s. These are its own:\n\n",
		name, strings.ToLower(name), strings.Join(lacking, ", "))
	return slices.DeleteFunc(slices.Clone(s.lookup("spec").children), func(n *node) bool { return child.lookup(n.path) != nil })
}

// referenceRows writes one row for each field and each documented group.
func referenceRows(b *strings.Builder, nodes []*node) {
	for _, c := range nodes {
		switch {
		case c.field != nil:
			c.field.referenceRow(b)
		case c.group.Doc != "":
			fmt.Fprintf(b, "| `%s` | %s | | | %s |\n", c.path, c.summaryType(), c.group.Doc)
		}
		referenceRows(b, c.children)
	}
}

func (f *Field) referenceRow(b *strings.Builder) {
	typ, value := string(f.Type), f.defaultText()
	if len(f.Enum) > 0 {
		typ = "`" + strings.Join(f.Enum, "`, `") + "`"
	}
	switch {
	case f.Required:
		value = "*required*"
	case f.Computed == "" && value != "":
		value = "`" + value + "`"
	}
	fmt.Fprintf(b, "| `%s` | %s | %s | %s | %s |\n", f.Path, typ, value, ownerText(f.Owner), f.Doc)
}

// ErrorReference returns the documentation of the error codes in Markdown.
func ErrorReference() string {
	var b strings.Builder
	b.WriteString(errorHead)
	for _, c := range Codes() {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", c.Name, c.Doc, c.Do)
	}
	return b.String()
}

const errorHead = `# Error codes

<!-- Generated from the table in api/errors.go; a test keeps it current. -->

Every error of a command, a peer or a step has one of these codes. Codes are for
programs and don't change. The message next to the code describes the specific case.

| code | what is wrong | what to do |
|---|---|---|
`
