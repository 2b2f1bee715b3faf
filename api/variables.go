package api

// keepVariables turns the values of containers' variables into the text that was typed, so that 1.10, 0755 and True stay as they are.
func (d *document) keepVariables(c *Catalog) {
	kind, _ := c.KindByName(d.fields.String("kind"))
	for path, text := range d.typed {
		field, _ := c.FieldOf(kind.Name, path)
		if field.isVariable() {
			d.fields[path] = Str(text)
		}
	}
}

func (f *Field) isVariable() bool { return f.Path == "spec.containers.*.env.*" && f.Type == TypeString }
