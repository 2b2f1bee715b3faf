package codec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// This file builds the nodes of a struct type. It panics for a type that it can't encode. That is a mistake in a declaration, which
// any use of the kind shows at once.

func compileRecord(t reflect.Type) *record {
	r := &record{}
	r.addMembers(t, nil)
	return r
}

// addMembers adds the fields of a struct, which is the record itself or is embedded in it at an index.
func (r *record) addMembers(t reflect.Type, outer []int) {
	for i := range t.NumField() {
		f, index := t.Field(i), append(slices.Clone(outer), i)
		path, option, _ := strings.Cut(f.Tag.Get("path"), ",")

		switch {
		case f.Anonymous && path == "":
			r.addMembers(f.Type, index)
		case !f.IsExported(), option != "" && option != "always":
			panic(fmt.Sprintf("codec: %s.%s must be exported, and has no option but always", t, f.Name))
		case f.Type.Implements(reflect.TypeFor[View]()):
			root := reflect.Zero(f.Type).Interface().(View).Root()
			r.members, r.views = append(r.members, member{index: index, path: root, node: unread{}}), append(r.views, index)
		default:
			n := compileAt(path, f.Type, option == "always")
			if _, isStruct := n.(*record); path == "" && !isStruct {
				panic(fmt.Sprintf("codec: %s.%s has no path", t, f.Name))
			}
			prefix, _, _ := strings.Cut(path, "*")
			r.members = append(r.members, member{index: index, path: path, prefix: prefix, node: n})
		}
	}
}

// compileAt returns the node of a type at a path, which may be empty.
func compileAt(path string, t reflect.Type, always bool) node {
	if t.Kind() == reflect.Map && t != reflect.TypeFor[api.Fields]() {
		before, after, _ := strings.Cut(path, "*")
		entries := mapping{key: t.Key(), entry: compileAt(strings.TrimPrefix(after, "."), t.Elem(), true)}
		return below(strings.TrimSuffix(before, "."), entries)
	}
	if strings.Contains(path, "*") {
		panic(fmt.Sprintf("codec: the path %s needs a map, not %s", path, t))
	}
	return below(path, compile(t, always))
}

func below(path string, n node) node {
	if path == "" {
		return n
	}
	return prefixed{prefix: path, inner: n}
}

func compile(t reflect.Type, always bool) node {
	if format, ok := formatOf(t); ok {
		return leaf{format: format, always: always}
	}

	switch {
	case t == reflect.TypeFor[api.Fields]():
		return subtree{}
	case t.Implements(reflect.TypeFor[interface{ isOptional() }]()):
		return optional{value: compile(t.Field(0).Type, true)}
	case t.Kind() == reflect.Struct:
		r := compileRecord(t)
		if len(r.views) == 0 {
			return r
		}
	}
	panic(fmt.Sprintf("codec: %s has no flat form", t))
}
