package codec

import (
	"reflect"
	"strconv"
	"strings"

	"starling.dev/starling/api"
)

// node converts the values of one type.
type node interface {
	// set stores one flat field in v, and reports whether the type declares it. The path is relative to v.
	set(v reflect.Value, path, raw string) bool
	// put adds v to the flat fields, at a path.
	put(flat api.Fields, at string, v reflect.Value)
	// types reports the pattern and the type of each value, at a path.
	types(at string, report func(pattern string, t api.Type))
}

// join appends a path, which may be empty, to another one.
func join(at, path string) string {
	switch {
	case at == "":
		return path
	case path == "":
		return at
	}
	return at + "." + path
}

// leaf is a single value.
type leaf struct {
	format
	always bool
}

func (l leaf) set(v reflect.Value, path, raw string) bool {
	if path == "" {
		l.parse(v, raw)
	}
	return path == ""
}

func (l leaf) put(flat api.Fields, at string, v reflect.Value) {
	if !l.omits(v) {
		flat[at] = l.print(v)
	}
}

func (l leaf) omits(v reflect.Value) bool {
	return !l.always && (v.IsZero() || (v.Kind() == reflect.Slice && v.Len() == 0))
}

func (l leaf) types(at string, report func(string, api.Type)) { report(at, l.name) }

// optional is an [Optional].
type optional struct{ value node }

func (o optional) set(v reflect.Value, path, raw string) bool {
	ok := o.value.set(v.Field(0), path, raw)
	if ok {
		v.Field(1).SetBool(true)
	}
	return ok
}

func (o optional) put(flat api.Fields, at string, v reflect.Value) {
	if v.Field(1).Bool() {
		o.value.put(flat, at, v.Field(0))
	}
}

func (o optional) types(at string, report func(string, api.Type)) { o.value.types(at, report) }

// prefixed is a node below a fixed path.
type prefixed struct {
	prefix string
	inner  node
}

func (p prefixed) set(v reflect.Value, path, raw string) bool {
	rest, ok := strings.CutPrefix(path, p.prefix)
	if !ok || (rest != "" && rest[0] != '.') {
		return false
	}
	return p.inner.set(v, strings.TrimPrefix(rest, "."), raw)
}

func (p prefixed) put(flat api.Fields, at string, v reflect.Value) {
	if l, isLeaf := p.inner.(leaf); isLeaf && l.omits(v) { // most values are zero, and need no path
		return
	}
	p.inner.put(flat, join(at, p.prefix), v)
}

func (p prefixed) types(at string, report func(string, api.Type)) {
	p.inner.types(join(at, p.prefix), report)
}

// record is a struct. Embedded structs add their fields to it.
type record struct {
	members []member
	views   [][]int // the index of each member that is a [View]
}

type member struct {
	index []int
	path  string
	// prefix is the path up to its first "*". Comparing it first saves most of the time of decoding.
	prefix string
	node   node
}

func (r *record) set(v reflect.Value, path, raw string) (ok bool) {
	for _, m := range r.members {
		if strings.HasPrefix(path, m.prefix) && m.node.set(v.FieldByIndex(m.index), path, raw) {
			ok = true
		}
	}
	return ok
}

func (r *record) put(flat api.Fields, at string, v reflect.Value) {
	if !v.IsZero() {
		r.putMembers(flat, at, v)
	}
}

func (r *record) putMembers(flat api.Fields, at string, v reflect.Value) {
	for _, m := range r.members {
		m.node.put(flat, at, v.FieldByIndex(m.index))
	}
}

func (r *record) types(at string, report func(string, api.Type)) {
	for _, m := range r.members {
		m.node.types(at, report)
	}
}

func (r *record) paths() (list []string) {
	for _, m := range r.members {
		if inner, ok := m.node.(*record); ok {
			list = append(list, inner.paths()...)
		} else {
			list = append(list, m.path)
		}
	}
	return list
}

// mapping is a map, whose keys are one segment. A map by integers ignores other segments.
type mapping struct {
	key   reflect.Type
	entry node
}

func (m mapping) set(v reflect.Value, path, raw string) bool {
	segment, rest, _ := api.Cut(path)
	key, ok := m.parseKey(segment)
	if !ok {
		return false
	}

	entry := reflect.New(v.Type().Elem()).Elem()
	if old := v.MapIndex(key); old.IsValid() {
		entry.Set(old)
	}
	if !m.entry.set(entry, rest, raw) {
		return false
	}

	if v.IsNil() {
		v.Set(reflect.MakeMap(v.Type()))
	}
	v.SetMapIndex(key, entry)
	return true
}

// parseKey accepts only the spelling that put writes.
func (m mapping) parseKey(segment string) (key reflect.Value, ok bool) {
	if m.key.Kind() != reflect.String {
		n, err := strconv.ParseInt(segment, 10, 64)
		return reflect.ValueOf(n).Convert(m.key), err == nil && api.Int(n) == segment
	}

	names, err := api.Split(segment)
	if err != nil || api.Join(names[0]) != segment {
		return key, false
	}
	return reflect.ValueOf(names[0]).Convert(m.key), true
}

func (m mapping) put(flat api.Fields, at string, v reflect.Value) {
	for entries := v.MapRange(); entries.Next(); { // the order has no effect
		key, entry := entries.Key(), entries.Value()
		if key.CanInt() {
			m.entry.put(flat, join(at, api.Int(key.Int())), entry)
		} else {
			m.entry.put(flat, api.Child(at, key.String()), entry)
		}
	}
}

func (m mapping) types(at string, report func(string, api.Type)) {
	m.entry.types(join(at, "*"), report)
}

// subtree is an api.Fields with everything below a path, by relative paths.
type subtree struct{}

func (subtree) set(v reflect.Value, path, raw string) bool {
	if path == "" {
		return false
	}
	if v.IsNil() {
		v.Set(reflect.ValueOf(api.Fields{}))
	}
	v.Interface().(api.Fields)[path] = raw
	return true
}

func (subtree) put(flat api.Fields, at string, v reflect.Value) {
	for path, raw := range v.Interface().(api.Fields) { // the order has no effect
		flat[join(at, path)] = raw
	}
}

func (subtree) types(string, func(string, api.Type)) {}

// unread is a [View], which [Decode] points at the flat fields themselves.
type unread struct{}

func (unread) set(reflect.Value, string, string) bool { return false }
func (unread) put(api.Fields, string, reflect.Value)  {}
func (unread) types(string, func(string, api.Type))   {}
