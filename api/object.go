package api

import "strings"

// DefaultNamespace is the namespace of an object whose spec names none.
const DefaultNamespace = "default"

// Key names an object. Namespace is empty for kinds without namespaces, such as Machine. Names are
// compared byte by byte.
type Key struct {
	Kind, Namespace, Name string
}

// String returns the key as a person would type it: "pod/web" in the default namespace,
// "pod/shop/web" in others, "machine/m1" for a kind without namespaces.
func (k Key) String() string {
	kind := strings.ToLower(k.Kind)
	if k.Namespace == "" || k.Namespace == DefaultNamespace {
		return kind + "/" + k.Name
	}
	return kind + "/" + k.Namespace + "/" + k.Name
}

// ConfiguresCluster reports whether a config or secret is one from which all machines take their settings.
func ConfiguresCluster(k Key) bool {
	return k.Namespace == DefaultNamespace && (k.Name == "registries" || k.Name == "log-shipping")
}

// Compare orders keys by kind, namespace and name.
func (k Key) Compare(o Key) int {
	if c := strings.Compare(k.Kind, o.Kind); c != 0 {
		return c
	}
	if c := strings.Compare(k.Namespace, o.Namespace); c != 0 {
		return c
	}
	return strings.Compare(k.Name, o.Name)
}

// KeyFromString is the inverse of [Key.String], for keys that programs wrote. It also accepts
// custom kinds that are not in the catalog, since their spelling follows from the key.
func (c *Catalog) KeyFromString(s string) (Key, error) {
	parts := strings.Split(s, "/")
	if kind := CustomKind(parts[0]); kind != "" && len(parts) > 1 {
		if _, known := c.KindByName(parts[0]); !known {
			c = &Catalog{kinds: []Table{{Name: kind, Namespaced: true}}}
		}
	}
	return c.ParseKey(s)
}

// MaxKindName is the maximum length of a custom kind's name.
const MaxKindName = 40

// CustomKind returns the spelling of a custom kind in objects: its name with a capital letter. It
// returns "" if the name is not allowed for a custom kind.
func CustomKind(name string) string {
	name = strings.ToLower(name)
	if name == "" || len(name) > MaxKindName || !isLower(name[0]) {
		return ""
	}
	for i := range len(name) {
		if !isLower(name[i]) && !isDigit(name[i]) {
			return ""
		}
	}
	return string(name[0]-'a'+'A') + name[1:]
}

// Fields maps a full dotted path ("spec.containers.app.image") to the canonical JSON text of its
// value: a string, an integer, a boolean, null or a list. A map is never a value. Its members are
// separate fields, so that maps merge by key while a list is replaced as a whole. A path segment
// that contains a dot or a quote is written as a JSON string: `spec.require."example.com/disk"`.
type Fields map[string]string
