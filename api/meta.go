package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// metaFields are the fields of a document that are not fields of the object.
var metaFields = []Field{
	{Path: "kind", Type: TypeString, Required: true, Doc: "The object's kind."},
	{Path: "name", Type: TypeString, Required: true, Doc: "The object's name, unique in its namespace."},
	{Path: "namespace", Type: TypeString, Doc: "The object's namespace. By default, \"default\"."},
	{Path: "note", Type: TypeString, Doc: "The author's note on this change; `peer history` shows it."},
}

// habits has messages for top-level fields that other systems use.
var habits = map[string]string{
	"apiVersion": "unknown field; Starling's specs have no API version, so leave it out",
	"metadata":   "unknown field; write name, namespace and spec.labels instead",
	"status":     "loops write the status; leave it out",
	"services":   "unknown field; if this is a Compose file, give its own name to -f",
}

// spec turns the flat document into a Spec. It adds the faults to d.problems.
func (d *document) spec(c *Catalog) Spec {
	key, note, ok := d.meta(c)
	spec := Spec{Key: key, Note: note, Start: d.nearest("kind"), source: d}
	if !ok {
		return spec
	}
	if d.exported {
		d.fields, _ = c.byOwner(key.Kind, d.fields)
	}
	if len(d.problems) == 0 {
		fields, problems := c.Normalize(key.Kind, d.fields)
		spec.Fields = fields
		d.add(problems...)
		return spec
	}
	// A missing field may be one that could not be read, so check only the values of existing
	// fields.
	_, problems := c.schemas[key.Kind].checkFields(d.fields)
	d.add(sortProblems(problems)...)
	return spec
}

// meta removes the document's own fields from the flat map. It returns false if the kind is
// unknown, so that nothing else can be checked.
func (d *document) meta(c *Catalog) (key Key, note string, ok bool) {
	values := map[string]string{}
	for i := range metaFields {
		values[metaFields[i].Path] = d.metaField(&metaFields[i])
	}
	d.checkTop()
	if values["kind"] == "" {
		return key, "", false
	}
	kind, known := c.KindByName(values["kind"])
	if !known {
		d.add(Problem{Path: "kind", Message: c.Unknown(values["kind"])})
		return key, "", false
	}
	key = Key{Kind: kind.Name, Namespace: values["namespace"], Name: values["name"]}
	d.hasNamespace = key.Namespace != ""
	if kind.Namespaced && key.Namespace == "" {
		key.Namespace = DefaultNamespace
	}
	if key.Name != "" {
		d.add(c.CheckKey(key)...)
	}
	return key, values["note"], true
}

// OmitsNamespace reports whether the object is in [DefaultNamespace] only because its document names none.
func (s Spec) OmitsNamespace() bool {
	return s.Key.Namespace != "" && s.source != nil && !s.source.hasNamespace
}

func (d *document) add(problems ...Problem) {
	d.problems = append(d.problems, d.locate(problems)...)
}

// metaField removes one field and returns its value.
func (d *document) metaField(f *Field) string {
	raw, ok := d.fields[f.Path]
	d.drop(f.Path)
	if !ok && d.written(f.Path) {
		raw, ok = emptyMap, true
	}
	if !ok {
		if f.Required {
			d.add(Problem{Message: f.Path + " is missing; a document begins with kind: and name:"})
		}
		return ""
	}
	text, err := f.Normalize(raw)
	if err != nil {
		d.add(Problem{Path: f.Path, Message: err.Error()})
		return ""
	}
	value, _ := readString(text)
	return value
}

func (d *document) written(path string) bool { _, ok := d.keys[path]; return ok }

// checkTop reports and removes unknown top-level fields, so that each is reported once.
func (d *document) checkTop() {
	top := []string{"kind", "name", "namespace", "note", "spec", "lifecycle"}
	for _, key := range d.fields.Keys("") {
		if slices.Contains(top, key) {
			continue
		}
		message, known := habits[key]
		if !known {
			message = "unknown field" + cmp.Or(DidYouMean(key, top), "; the fields are "+strings.Join(top, ", "))
		}
		path := Child("", key)
		d.add(Problem{Path: path, Message: message, onKey: true})
	}

	maps.DeleteFunc(d.fields, func(path, _ string) bool {
		first, _, _ := Cut(path)
		return !slices.Contains(top, first)
	})
}

// drop removes a field and everything below it from the flat map.
func (d *document) drop(path string) {
	for p := range d.fields {
		if p == path || Below(p, path) {
			delete(d.fields, p)
		}
	}
}
