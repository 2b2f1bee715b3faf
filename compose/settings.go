package compose

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// This file accounts for every setting. The conversion works on a copy of the loader's structs, and takes out each value that it
// uses. [place.rest] reports all that remains. Docker Compose reads the same structs, so a value that leaves no trace in them, such
// as `cpu_shares: 0`, means nothing there either.

// plain is a setting without keys of Compose inside. Any other can only be taken key by key, so that none of them is lost.
type plain interface {
	~string | ~bool | ~int | ~int64 | ~uint32 | ~uint64 | ~float32 |
		*bool | *int | *uint64 | *types.Duration | *types.FileMode |
		~[]string | ~map[string]string | ~map[string]*string | ~map[string][]string
}

// take returns a setting and removes it.
func take[T plain](setting *T) T {
	var none T
	value := *setting
	*setting = none
	return value
}

// accept removes a setting if it has one of the values, and reports whether it had.
func accept[T ~string](setting *T, values ...T) bool {
	ok := slices.Contains(values, *setting)
	if ok {
		*setting = ""
	}
	return ok
}

// acceptOn removes a switch unless it is off.
func acceptOn(setting **bool) {
	if value(*setting) {
		*setting = nil
	}
}

// value returns a setting, or the zero value if it is not set.
func value[T any](setting *T) T { return *cmp.Or(setting, new(T)) }

// place reports problems with the fields below a path in the files.
type place struct {
	of   *conversion
	path string
}

func (p place) omit(field, format string, args ...any) {
	p.of.Omitted = append(p.of.Omitted, p.path+"."+field+": "+fmt.Sprintf(format, args...))
}

func (p place) refuse(field, format string, args ...any) {
	p.of.errs = append(p.of.errs, errors.New(p.path+"."+field+": "+fmt.Sprintf(format, args...)))
}

// items removes a list, and yields its items. It reports the keys that the caller leaves in each.
func (p place) items[T any](field string, list *[]T) iter.Seq[*T] {
	all := *list
	*list = nil

	return func(yield func(*T) bool) {
		for _, item := range all {
			if !yield(&item) {
				return
			}
			p.rest(field, item)
		}
	}
}

// entries is like [place.items], for a map. It yields the entries in the order of their names.
func (p place) entries[M ~map[string]T, T any](field string, entries *M) iter.Seq2[string, *T] {
	all := *entries
	*entries = nil

	return func(yield func(string, *T) bool) {
		for _, name := range slices.Sorted(maps.Keys(all)) {
			entry := all[name]
			if !yield(name, &entry) {
				return
			}
			p.rest(field+"."+name, entry)
		}
	}
}

// dispensableKeys lists the keys that need no line. Docker ignores them too, unless a comment gives another reason.
var dispensableKeys = []string{
	"attach", "develop", // for commands that run on a developer's computer
	"ports.name", "ports.app_protocol", "volumes.consistency",
	"volumes.bind.selinux",       // containers have no SELinux label, so files need none
	"healthcheck.start_interval", // the first probes follow sooner anyway
}

const unreservedMemory = "a reservation needs a limit; without one, the service may be killed first when its machine runs out of memory"

// reasons explains some of the settings that are omitted.
var reasons = map[string]string{
	"mem_reservation":                      unreservedMemory,
	"deploy.resources.reservations.cpus":   "a reservation needs a limit",
	"deploy.resources.reservations.memory": unreservedMemory,

	"dns":                      "the address would lead elsewhere, so the pod uses the name servers of its machine",
	"volumes.bind.propagation": "every mount is private",
	"volumes.bind.recursive":   "every mount is recursive",
	"pull_policy":              "a pod keeps its image until `peer update` looks for a newer one",
}

// isolating lists the settings of a service that may isolate it, and so are never omitted.
var isolating = []string{"isolation", "network_mode", "runtime", "umask", "userns_mode"}

// withoutIsolation is the remedy for a setting that isolates, and has no counterpart.
const withoutIsolation = "remove the setting if the service may run without this protection"

// rest omits all settings that remain in one of the loader's structs or maps, and refuses those that isolate.
func (p place) rest(field string, settings any) {
	isService := strings.HasPrefix(p.path, "services.")

	switch v := reflect.ValueOf(settings); {
	case !v.IsValid() || v.IsZero() || (isService && slices.Contains(dispensableKeys, field)):
	case reflect.Indirect(v).Kind() == reflect.Struct:
		for key, inner := range reflect.Indirect(v).Fields() {
			if name, isSetting := keyOf(key); isSetting {
				p.rest(strings.Trim(field+"."+name, "."), inner.Interface())
			}
		}
	case v.Kind() == reflect.Map:
		for name := range v.Seq() { // an entry counts even without a value
			p.omit(field+"."+name.String(), "it has no counterpart")
		}
	case v.Kind() == reflect.Slice && v.Len() == 0:
	case isService && slices.Contains(isolating, field):
		p.refuse(field, "%v has no counterpart here; %s", reflect.Indirect(v), withoutIsolation)
	default:
		p.omit(field, "%s", cmp.Or(reasons[field], "it has no counterpart"))
	}
}

// keyOf returns the key of a field of the loader's structs. It is "" for a struct whose keys are inlined.
func keyOf(field reflect.StructField) (key string, isSetting bool) {
	key, _, _ = strings.Cut(field.Tag.Get("yaml"), ",")
	return key, field.IsExported() && key != "-" && field.Name != "Extensions"
}
