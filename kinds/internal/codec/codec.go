package codec

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"starling.dev/starling/api"
)

// Decode returns the fields that T declares. It ignores all others, and other spellings of their paths: a member may write those, and
// the checks of its results would not recognise them.
func Decode[T any](flat api.Fields) T {
	var value T
	r, v := recordOf[T](), reflect.ValueOf(&value).Elem()
	for path, raw := range flat { // the order has no effect
		if !strings.HasSuffix(path, ".") {
			r.set(v, path, raw)
		}
	}
	for _, view := range r.views {
		v.FieldByIndex(view).Set(reflect.ValueOf(flat).Convert(v.Type().FieldByIndex(view).Type))
	}
	return value
}

// Encode returns the flat form of a struct, without its views. It is never nil.
func Encode[T any](value T) api.Fields {
	flat := api.Fields{}
	recordOf[T]().putMembers(flat, "", reflect.ValueOf(value))
	return flat
}

// Paths returns the path of each field of a struct, for a step's Reads or Outputs.
//
// A step that reads only parts of a [View] names their patterns, which replace the view's root. The view's other fields read as absent.
func Paths[T any](parts ...string) []string {
	hasParts := func(root string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return api.Below(part, root) })
	}
	return append(slices.DeleteFunc(recordOf[T]().paths(), hasParts), parts...)
}

// View is a typed accessor over flat fields, from package fields. Its methods read nothing outside of its root.
type View interface{ Root() string }

// Optional is a value whose absence differs from zero.
type Optional[T any] struct {
	Value   T
	Present bool
}

// Some returns a value that is present.
func Some[T any](value T) Optional[T] { return Optional[T]{Value: value, Present: true} }

func (Optional[T]) isOptional() {}

// records caches the *record of each struct type.
var records sync.Map

func recordOf[T any]() *record {
	t := reflect.TypeFor[T]()
	r, ok := records.Load(t)
	if !ok {
		r, _ = records.LoadOrStore(t, compileRecord(t))
	}
	return r.(*record)
}
