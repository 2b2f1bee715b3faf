package custom

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
)

// reservedKinds are the names of future kinds. No custom kind may use one, so that an upgrade never
// finds its name taken.
var reservedKinds = []string{"deployment", "job", "volume", "config", "secret", "user", "namespace", "alert"}

// takenWord returns why a word can't be the name or plural of a custom kind, or "".
func takenWord(c *api.Catalog, word string) string {
	if k, taken := c.KindByName(word); taken && !k.Custom {
		return "the kind " + k.Name + " already exists; choose another name"
	}
	if slices.Contains(reservedKinds, strings.TrimSuffix(strings.ToLower(word), "s")) {
		return fmt.Sprintf("%q is reserved for a built-in kind; choose another name", word)
	}
	return ""
}

// KindObject returns the key of the Kind object that defines a kind.
func KindObject(kind string) api.Key {
	return api.Key{Kind: kindTable.Name, Name: strings.ToLower(kind)}
}

// Define returns the table of the kind that a Kind object defines. It omits invalid parts, which a
// merge may cause. It returns false for a name that a custom kind can't have.
func Define(c *api.Catalog, name string, f api.Fields) (api.Table, bool) {
	k := api.Table{Name: api.CustomKind(name), Namespaced: true, Custom: true, Doc: f.String("spec.doc"), Plural: f.String("spec.plural")}
	if k.Name == "" || takenWord(c, name) != "" {
		return api.Table{}, false
	}
	k.Plural = cmp.Or(k.Plural, name+"s")
	for _, path := range f.Keys("spec.fields") {
		if field, ok := customField(path, f); ok && !clashesBelow(path, k.Fields) {
			k.Fields = append(k.Fields, field)
		}
	}
	// People's fields come first, as in the built-in tables.
	people := slices.DeleteFunc(slices.Clone(k.Fields), func(f api.Field) bool { return f.Owner != api.People })
	loops := slices.DeleteFunc(k.Fields, func(f api.Field) bool { return f.Owner == api.People })
	k.Fields = slices.Concat(people, commonFields(f), loops)
	k.Groups = customGroups(k.Fields)
	for _, c := range f.Strings("spec.columns") {
		if checkFieldPath(c) == nil {
			k.Columns = append(k.Columns, c)
		}
	}
	return k, true
}

// clashesBelow reports whether the path is one of the fields, or is above or below one.
func clashesBelow(path string, fields []api.Field) bool {
	return slices.ContainsFunc(fields, func(f api.Field) bool { return api.Overlap(f.Path, path) })
}

func customField(path string, f api.Fields) (api.Field, bool) {
	at := api.Child("spec.fields", path)
	field := api.Field{
		Path: path, Type: api.Type(f.String(at + ".type")), Unit: f.String(at + ".unit"), Doc: f.String(at + ".doc"),
		Required: f.Bool(at + ".required"), Enum: f.Strings(at + ".enum"),
	}
	if checkFieldPath(path) != nil || field.Type == "" {
		return api.Field{}, false
	}
	field.Owner = api.CustomOwner(path)
	if raw, ok := f[at+".default"]; ok {
		field.Default, _ = field.Normalize(raw)
	}
	return field, true
}

// commonFields returns the fields that every custom kind has.
func commonFields(f api.Fields) []api.Field {
	goals := Goals(f)
	return []api.Field{
		{Path: "spec.parent.object", Type: api.TypeString, Owner: api.OwnerParent, Doc: "The object whose loop created this one and owns its spec. Edit the parent instead."},
		{Path: "spec.parent.id", Type: api.TypeString, Owner: api.OwnerParent, Doc: "The identity of the parent."},
		{Path: "spec.parent.slot", Type: api.TypeInt, Owner: api.OwnerParent, Doc: "The child's number among its parent's children, counted from 0."},
		{Path: "spec.parent.revision", Type: api.TypeInt, Owner: api.OwnerParent, Doc: "The revision of the parent that the object's spec comes from."},
		{Path: "lifecycle.target", Type: api.TypeString, Default: api.Str(api.TargetReady), Enum: goals, Doc: "The object's target. `peer switch` writes it."},
		{Path: "lifecycle.from", Type: api.TypeString, Doc: "The last target that the object reached. A cancelled switch returns to it. `peer switch` writes it."},
		{Path: "lifecycle.mode", Type: api.TypeString, Enum: api.SwitchModes, Doc: "Whether another switch may replace this one (replace, the default) or not (irreversible). `peer switch --mode` writes it."},
		{Path: "lifecycle.skip", Type: api.TypeStrings, Doc: "Steps that the switch skips. `peer switch --skip` writes it."},
	}
}

// Goals returns the targets that objects of a custom kind can be switched to.
func Goals(f api.Fields) []string {
	goals := []string{api.TargetReady}
	for _, t := range f.Keys("spec.targets") {
		if goal := api.Child("spec.targets", t) + ".goal"; t != api.TargetReady && (!f.Has(goal) || f.Bool(goal)) {
			goals = append(goals, t)
		}
	}
	return goals
}

// customGroups documents the groups of fields. The keys of every map are names.
func customGroups(fields []api.Field) []api.Group {
	groups := []api.Group{
		{Path: "spec", Doc: "The desired state. People write it. If the object has a parent, the parent's loop writes it."},
		{Path: "spec.parent", Doc: "The parent of the object, written by the loop that created the object."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the object should reach."},
		{Path: "status", Doc: "The observed state. Each loop writes the fields below its own name."},
	}
	for _, f := range fields {
		for i := range len(f.Path) {
			if strings.HasPrefix(f.Path[i:], "*") {
				groups = append(groups, api.Group{Path: f.Path[:i+1], Key: api.KeyName})
			}
		}
	}
	return groups
}

// checkFieldPath returns an error if a custom kind can't have a field with this path.
func checkFieldPath(path string) error {
	segments, err := api.Split(path)
	switch {
	case err != nil:
		return err
	case segments[0] == "lifecycle":
		return fmt.Errorf("fields below lifecycle are the same for all kinds; define fields below spec")
	case len(segments) < 2 || segments[0] != "spec" && segments[0] != "status":
		return fmt.Errorf("%q is not a valid path; write one as in spec.size, or status.loops.LOOP.size for a field that a loop writes", path)
	case path == api.ParentPath || api.Below(path, api.ParentPath):
		return fmt.Errorf("every kind already has spec.parent; leave it out")
	case segments[0] == "status" && (len(segments) < 4 || api.CustomOwner(path) == api.People):
		return fmt.Errorf("%q is in the status, where each loop writes below its own name; write it as in status.loops.LOOP.size", path)
	}
	for i, seg := range segments[1:] {
		if seg != "*" && !fieldName().MatchString(seg) && (segments[0] != "status" || i != 1) {
			return fmt.Errorf("%q in %q is not a valid field name: use letters and digits, with a lower case letter first, or * for a key of a map", seg, path)
		}
	}
	if segments[1] == "*" || segments[len(segments)-1] == "*" && len(segments) == 2 {
		return fmt.Errorf("%q would make a map of all of %s; give it a name, as in spec.labels.*", path, segments[0])
	}
	return nil
}

// fieldName matches the names of fields in custom kinds.
var fieldName = lazy.Regexp(`^[a-z][A-Za-z0-9]{0,62}$`)
