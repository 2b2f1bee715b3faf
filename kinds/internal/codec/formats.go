package codec

import (
	"reflect"
	"time"

	"starling.dev/starling/api"
)

// CPU is an amount of processor time, in thousandths of a core.
type CPU int64

// Bytes is a size.
type Bytes int64

// Raw is the JSON text of a value whose type is not known, such as one that a custom loop has written. It is "" if there is none.
type Raw string

// Int returns the value, or 0 if it is no integer.
func (r Raw) Int() int64 { return single(string(r)).Int("") }

// Strings returns the value, or nil if it is no list of strings.
func (r Raw) Strings() []string {
	if r == "" {
		return nil
	}
	return single(string(r)).Strings("")
}

// single returns fields with one value, at the empty path.
func single(raw string) api.Fields { return api.Fields{"": raw} }

// format converts the values of one type.
type format struct {
	name  api.Type
	parse func(v reflect.Value, raw string)
	print func(v reflect.Value) string
}

// formatOf returns the format of a type, if that is a single value.
func formatOf(t reflect.Type) (format, bool) {
	switch t {
	case reflect.TypeFor[time.Time]():
		return format{api.TypeTime, parseTime, printTime}, true
	case reflect.TypeFor[time.Duration]():
		return integer(api.TypeDuration, api.Fields.Duration, api.Duration), true
	case reflect.TypeFor[CPU]():
		return integer(api.TypeCPU, api.Fields.CPU, api.CPU), true
	case reflect.TypeFor[Bytes]():
		return integer(api.TypeBytes, api.Fields.Bytes, api.Bytes), true
	case reflect.TypeFor[Raw]():
		return format{api.TypeJSON, reflect.Value.SetString, reflect.Value.String}, true
	}

	switch t.Kind() {
	case reflect.String:
		return format{api.TypeString, parseString, printString}, true
	case reflect.Bool:
		return format{api.TypeBool, parseBool, printBool}, true
	case reflect.Int, reflect.Int64:
		return format{api.TypeInt, parseInt, printInt}, true
	case reflect.Slice:
		return format{api.TypeStrings, parseList, printList}, t.Elem().Kind() == reflect.String
	}
	return format{}, false
}

func integer[T ~int64](name api.Type, parse func(api.Fields, string) T, print func(T) string) format {
	return format{
		name:  name,
		parse: func(v reflect.Value, raw string) { v.SetInt(int64(parse(single(raw), ""))) },
		print: func(v reflect.Value) string { return print(T(v.Int())) },
	}
}

func parseTime(v reflect.Value, raw string)   { v.Set(reflect.ValueOf(single(raw).Time(""))) }
func parseString(v reflect.Value, raw string) { v.SetString(single(raw).String("")) }
func parseBool(v reflect.Value, raw string)   { v.SetBool(single(raw).Bool("")) }
func parseInt(v reflect.Value, raw string)    { v.SetInt(single(raw).Int("")) }

func printTime(v reflect.Value) string   { return api.Time(v.Interface().(time.Time)) }
func printString(v reflect.Value) string { return api.Str(v.String()) }
func printBool(v reflect.Value) string   { return api.Bool(v.Bool()) }
func printInt(v reflect.Value) string    { return api.Int(v.Int()) }

func parseList(v reflect.Value, raw string) {
	items := single(raw).Strings("")
	v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
	for i, item := range items {
		v.Index(i).SetString(item)
	}
}

func printList(v reflect.Value) string {
	items := make([]string, v.Len())
	for i := range items {
		items[i] = v.Index(i).String()
	}
	return api.List(items...)
}
