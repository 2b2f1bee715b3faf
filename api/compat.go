package api

import "strings"

// Legacy describes the kinds and fields that an earlier release accepted, and that are written differently now.
type Legacy struct {
	// Kinds maps former names of kinds, in lower case, to today's names.
	Kinds map[string]string
	// Translate returns a spec in today's form. It must not modify the fields, which may be invalid.
	Translate func(kind, name string, f Fields) Translation
}

// Translation is a spec in today's form.
type Translation struct {
	Kind   string
	Fields Fields
	// Origins maps the path of each translated field to the path that its author wrote.
	Origins map[string]string
	// Notes list the translations and the remaining tasks, for the author. A spec of today has none.
	Notes []string
}

// WithLegacy returns the catalog, extended to accept the specs of an earlier release.
func (c *Catalog) WithLegacy(l Legacy) *Catalog {
	all := *c
	all.legacy = l
	return &all
}

// successor returns the kind that has replaced a former one. The word may be in any case and in the plural.
func (c *Catalog) successor(word string) (Table, bool) {
	name, ok := c.legacy.Kinds[strings.TrimSuffix(strings.ToLower(word), "s")]
	if !ok {
		return Table{}, false
	}
	return c.KindByName(name)
}

// translate brings the fields of a document into today's form. It returns today's name of the kind.
func (d *document) translate(c *Catalog, kind, name string) string {
	if known, ok := c.KindByName(kind); ok {
		if known.Custom {
			return kind
		}
		kind = known.Name
	}
	if c.legacy.Translate == nil {
		return kind
	}

	t := c.legacy.Translate(kind, name, d.fields)
	d.fields, d.translated = t.Fields, t.Notes
	for path, origin := range t.Origins { // the order has no effect
		if at, ok := d.values[origin]; ok {
			d.keys[path], d.values[path] = d.keys[origin], at
		}
	}
	return t.Kind
}

// Translated returns the parser's translations from the form of an earlier release, in sentences for the author.
func (s Spec) Translated() []string {
	if s.source == nil {
		return nil
	}
	return s.source.translated
}
