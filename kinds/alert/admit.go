package alert

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// privilege implements [lifecycle.Admission.Privilege]. The machines reach servers that no pod does, so the choice of a receiver
// equals root. So does any control over an alert that sees all namespaces.
func privilege(d *lifecycle.Draft, e lifecycle.Edited) string {
	if e.Key.Kind != KindName {
		return privilegeOfSecrets(d, e)
	}

	if SpecOf(e.Key, nil).Scope() == "" {
		return fmt.Sprintf("%s is in the namespace default, so it covers the whole cluster", e.Key)
	}
	if e.After != nil && !maps.Equal(receiverOf(e.After), receiverOf(e.Before)) {
		return fmt.Sprintf("%s makes the machines connect to its receiver", e.Key)
	}
	return ""
}

// receiverOf returns the fields that say where messages go.
func receiverOf(f api.Fields) api.Fields {
	part := api.Fields{}
	for _, field := range receiverFields {
		if f.Has(field.Path) {
			part[field.Path] = f[field.Path]
		}
	}
	return part
}

// privilegeOfSecrets reports an edit of a secret that has the URL of a receiver, or a value of an alert for the whole cluster.
func privilegeOfSecrets(d *lifecycle.Draft, e lifecycle.Edited) string {
	if !secret.Is(e.Key) {
		return ""
	}

	for _, o := range d.Cluster.Objects(KindName) {
		s := SpecOf(o.Key, o.Fields)
		guarded := []Value{s.URL, s.Heartbeat}
		if s.Scope() == "" {
			guarded = s.values()
		}
		if !o.Deleted && slices.ContainsFunc(guarded, func(v Value) bool { return v.Secret == e.Key }) {
			return fmt.Sprintf("%s decides how the machines deliver the messages of %s", e.Key, o.Key)
		}
	}
	return ""
}

// warn implements [lifecycle.Admission.Warn].
func warn(d *lifecycle.Draft, e lifecycle.Edited) []string {
	if e.Key.Kind != KindName {
		return nil
	}

	s := SpecOf(e.Key, e.After)
	list := unknownWords(d, s)
	if s.Scope() != "" && slices.ContainsFunc(s.namespaces, func(name string) bool { return name != s.Scope() }) {
		list = append(list, fmt.Sprintf("%s sees only its own namespace; to cover others, put it into the namespace default", e.Key))
	}
	return list
}

// uses implements [lifecycle.Kind.Uses].
func uses(f api.Fields, source api.Key, changed func(string) bool) []string {
	values := SpecOf(api.Key{Namespace: source.Namespace}, f).values()
	if slices.ContainsFunc(values, func(v Value) bool { return v.Secret == source && changed(v.Name) }) {
		return []string{"its next message uses the new value"}
	}
	return nil
}
