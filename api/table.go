package api

import "time"

// The owners of fields. Only people can write a field without a declared owner. Every other owner
// is the name of a loop, or OwnerParent.
const (
	People = ""
	// OwnerParent is the loop that created the object, and that recorded its parent.
	OwnerParent = "parent"
)

// Field is one row of a kind's table.
type Field struct {
	// Path is dotted. "*" matches one key of a map, as in "spec.containers.*.image".
	Path string
	// Type is one of the Type… constants.
	Type Type
	// Owner is the only writer of the field: People, or a loop's name.
	Owner string
	// Unit is what the values count, for [Catalog.Explain]. It may be empty, and has no effect on a type with units.
	Unit string
	// Default is the canonical JSON value of a field that nobody has written, or empty. It is
	// filled in on reading and never stored.
	Default string
	// Required fields must be present in a spec, or in each entry of their map.
	Required bool
	// Enum lists the allowed strings. If it is empty, all are allowed.
	Enum []string
	// Spell returns the usual spelling of a string, or of an item of a list of strings, such as a host
	// name in lower case. It returns invalid text as it is. It may be nil.
	Spell func(string) string
	// Show returns the spelling that a list of objects shows for an item of a list of strings. It may be nil.
	Show func(string) string
	// Computed describes, for people, a default that depends on other fields. [Table.Complete]
	// computes it.
	Computed string
	// Since is the feature level that added the field to a released kind, or 0. See package kinds/level.
	Since int
	// Doc is one or two sentences for `peer explain` and the reference.
	Doc string
}

// Type says how a field's value is written and checked.
type Type string

// The types of fields.
const (
	TypeString   Type = "string"
	TypeInt      Type = "integer"
	TypeBool     Type = "boolean"
	TypeStrings  Type = "list of strings"
	TypeCPU      Type = "cpu"      // "500m", "2": thousandths of a core
	TypeBytes    Type = "bytes"    // "64Mi", "1G"
	TypeDuration Type = "duration" // "10s", "5m"
	TypePort     Type = "port"     // 1..65535
	TypeTime     Type = "time"     // RFC 3339 in UTC
	TypeJSON     Type = "value"    // any list or scalar, written by loops
)

// Group documents a path with fields below it, and sets the rule for the keys of a map.
type Group struct {
	// Path is dotted, as in Field. For a map it ends in "*".
	Path string
	Doc  string
	// Key is the rule for the keys that "*" matches. Only for maps.
	Key KeyRule
	// Form says how to write the map. It is the advice for another value in the place of the map, and for an invalid
	// entry that is a pair, such as "8080:80". It may be empty.
	Form string
}

// KeyRule restricts the keys of a map. The zero value allows any key.
type KeyRule struct {
	Name  string // the word for a key, such as "name"
	Check func(key string) error
}

// The rules for keys of maps that several kinds use.
var (
	KeyName  = KeyRule{"name", CheckName}            // an RFC 1123 label: a-z, 0-9 and -, at most 63
	KeyLabel = KeyRule{"label", checkLabel}          // a name, or "example.com/name"
	KeyEnv   = KeyRule{"environment name", checkEnv} // anything without "=", NUL or space
)

// Table describes one kind of object: its names, its fields and its traits.
type Table struct {
	Name       string // "Pod"
	Plural     string // "pods"
	Namespaced bool
	Doc        string
	Fields     []Field
	Groups     []Group
	// Steps maps each step of the lifecycle to the loop that runs it.
	Steps map[string]string
	// Children is the kind of the objects that an object of this kind consists of. Parent is the
	// loop that creates them and owns their specs. Both are empty for a kind without children.
	Children string
	Parent   string
	// Columns are the paths of the fields that a list of objects shows.
	Columns []string
	// OnMachine is true if each object is on one machine, where steps can run.
	OnMachine bool
	// IsMachine is true if each object describes a machine of the cluster.
	IsMachine bool
	// HasContainers is true if each object runs containers on its machine.
	HasContainers bool
	// RunsToEnd is true if the children of each object are meant to finish, and not to serve.
	RunsToEnd bool
	// HoldsValues is true if other objects can use values of each object.
	HoldsValues bool
	// Sealed says that the values are encrypted and kept outside of the log. They are erased a day after the object's deletion.
	Sealed bool
	// Defines says what each object adds to the cluster, if anything.
	Defines Definition
	// Custom is true if an object in the cluster defines the kind, not this program.
	Custom bool
	// Aliases are short words for the kind and its names in other systems, in lower case.
	Aliases []string
	// Level is the level of the cluster since which the kind exists; 0 means 1. Peers with an older
	// program keep changes about its objects until they are upgraded. Without a level of its own,
	// they would refuse the results of its steps.
	Level uint32
	// Moved maps the paths of fields that don't exist to hints. They are former fields of the kind,
	// and fields of other systems.
	Moved map[string]string

	// The functions below are optional.

	// Rules reports problems that the table can't express. The catalog has the other kinds.
	Rules func(c *Catalog, f Fields, add Report)
	// Complete adds the defaults that depend on other fields, after all other defaults.
	Complete func(f Fields)
	// CheckName returns why an object of the kind can't have this name, or "".
	CheckName func(c *Catalog, name string) string
	// Extend returns the catalog with the additions of an object of the kind. The kinds are applied
	// in the order of their names, so every Kind comes before every Target.
	Extend func(c *Catalog, name string, f Fields) *Catalog
}

// IsWorkload reports whether the kind's objects are pods, or keep pods running.
func (k Table) IsWorkload() bool { return k.HasContainers || k.Children != "" }

// Definition is what an object can add to the cluster.
type Definition string

// The definitions.
const (
	DefinesKind   Definition = "kind"
	DefinesStep   Definition = "step"
	DefinesTarget Definition = "target"
)

// Report adds a problem with the field at a path.
type Report func(path, format string, args ...any)

// IntRange reports a number outside low to high.
func (add Report) IntRange(f Fields, path string, low, high int64) {
	if n := f.Int(path); f.Has(path) && (n < low || n > high) {
		add(path, "%d is not between %d and %d", n, low, high)
	}
}

// DurationRange reports a duration outside low to high.
func (add Report) DurationRange(f Fields, path string, low, high time.Duration) {
	if d := f.Duration(path); f.Has(path) && (d < low || d > high) {
		add(path, "%s is not between %s and %s", FormatDuration(d), FormatDuration(low), FormatDuration(high))
	}
}

// Targets that several built-in kinds share.
const (
	TargetReady   = "ready"
	TargetRunning = "running"
	TargetStopped = "stopped"
	TargetDrained = "drained"
)

// SwitchModes are the values of lifecycle.mode.
var SwitchModes = []string{"replace", "irreversible"}
