package printable

import "google.golang.org/protobuf/reflect/protoreflect"

// Message applies [Line] to all strings in a message. It drops the entries of maps whose keys would change, and unknown fields.
func Message(m protoreflect.Message) {
	m.SetUnknown(nil)
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.IsMap():
			cleanMap(v.Map())
		case field.IsList():
			for i := range v.List().Len() {
				v.List().Set(i, clean(v.List().Get(i)))
			}
		default:
			m.Set(field, clean(v))
		}
		return true
	})
}

func cleanMap(entries protoreflect.Map) {
	entries.Range(func(key protoreflect.MapKey, v protoreflect.Value) bool {
		if Line(key.String()) == key.String() {
			entries.Set(key, clean(v))
		} else {
			entries.Clear(key)
		}
		return true
	})
}

func clean(v protoreflect.Value) protoreflect.Value {
	switch content := v.Interface().(type) {
	case string:
		return protoreflect.ValueOfString(Line(content))
	case protoreflect.Message:
		Message(content)
	}
	return v
}
