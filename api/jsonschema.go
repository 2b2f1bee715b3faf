package api

import (
	"encoding/json"
	"slices"
	"strings"
)

// jsonSchema is a schema of JSON Schema's draft 7, the newest that most editors know.
type jsonSchema = map[string]any

// JSONSchema returns a JSON Schema for the documents of a file of specs. It has the fields that people write, with their types,
// defaults and descriptions. It knows only the usual spelling of kinds, and none of the rules that relate two fields.
func (c *Catalog) JSONSchema() ([]byte, error) {
	var names []string
	var byKind []jsonSchema
	definitions := jsonSchema{}
	for _, k := range c.kinds {
		names = append(names, k.Name)
		definitions[k.Name] = c.schemas[k.Name].jsonSchema()
		byKind = append(byKind, jsonSchema{
			"if":   jsonSchema{"required": []string{"kind"}, "properties": jsonSchema{"kind": jsonSchema{"const": k.Name}}},
			"then": jsonSchema{"$ref": "#/definitions/" + k.Name},
		})
	}

	return json.MarshalIndent(jsonSchema{
		"$schema":     "http://json-schema.org/draft-07/schema#",
		"title":       "Starling spec",
		"type":        "object",
		"required":    []string{"kind", "name"},
		"properties":  jsonSchema{"kind": jsonSchema{"enum": names}},
		"allOf":       byKind,
		"definitions": definitions,
	}, "", "  ")
}

// jsonSchema describes a whole document of the kind.
func (s *schema) jsonSchema() jsonSchema {
	out, properties := s.root().jsonObject()
	for i := range metaFields {
		properties[metaFields[i].Path] = metaFields[i].jsonSchema()
	}
	if !s.kind.Namespaced {
		delete(properties, "namespace")
	}

	out["description"] = s.kind.Doc
	out["patternProperties"] = jsonSchema{"^x-": jsonSchema{"description": "Ignored. It can hold YAML anchors."}}
	return out
}

func (n *node) jsonSchema() jsonSchema {
	if n.field != nil {
		return n.field.jsonSchema()
	}
	out, _ := n.jsonObject()
	return out
}

// jsonObject describes a group or a map. properties is the part of the result that has the named fields.
func (n *node) jsonObject() (out, properties jsonSchema) {
	properties = jsonSchema{}
	out = jsonSchema{"type": "object", "properties": properties, "additionalProperties": false}
	if n.group.Doc != "" {
		out["description"] = n.group.Doc
	}

	var required []string
	for _, c := range n.children {
		switch {
		case !c.isForPeople():
		case c == n.star:
			out["additionalProperties"] = c.jsonSchema()
		default:
			properties[c.name] = c.jsonSchema()
			if c.field != nil && c.field.Required {
				required = append(required, c.name)
			}
		}
	}
	if len(required) > 0 {
		out["required"] = required
	}
	return out, properties
}

// isForPeople reports whether people own the field, or one below it.
func (n *node) isForPeople() bool {
	if n.field != nil {
		return n.field.Owner == People
	}
	return slices.ContainsFunc(n.children, (*node).isForPeople)
}

func (f *Field) jsonSchema() jsonSchema {
	out := f.jsonType()
	description := f.Doc
	if f.typeText() != string(f.Type) {
		description += "\n\nType: " + f.typeText()
	}
	if f.defaultText() != "" {
		description += "\n\nDefault: " + f.defaultText()
	}
	out["description"] = strings.TrimSpace(description)

	if f.Default != "" {
		out["default"] = json.RawMessage(f.Default)
	}
	return out
}

func (f *Field) jsonType() jsonSchema {
	switch f.Type {
	case TypeString, TypeTime:
		if f.isVariable() {
			return jsonSchema{"type": []string{"string", "number", "boolean"}}
		}
		if len(f.Enum) > 0 {
			return jsonSchema{"type": "string", "enum": f.Enum}
		}
		return jsonSchema{"type": "string"}
	case TypeStrings:
		return jsonSchema{"type": "array", "items": jsonSchema{"type": "string"}}
	case TypeInt:
		return jsonSchema{"type": "integer"}
	case TypePort:
		return jsonSchema{"type": "integer", "minimum": 1, "maximum": 65535}
	case TypeBool:
		return jsonSchema{"type": "boolean"}
	case TypeCPU, TypeBytes, TypeDuration:
		return jsonSchema{"type": []string{"string", "number"}}
	default:
		return jsonSchema{}
	}
}
