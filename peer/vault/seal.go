package vault

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// Refs holds the references that the log has for one secret.
type Refs struct {
	// Current holds those of the spec, by the names of the values. It is nil if the secret doesn't exist.
	Current map[string]string
	// Rivals holds those of secrets that were created under the same name during a partition, and lost it.
	Rivals []map[string]string
	// Kept also lists those of earlier revisions, which a rollout or rollback may need.
	Kept []string
	// Deleted holds those that only deleted incarnations have, each with the time until which a rollback can bring it back.
	Deleted map[string]time.Time
	// Retained lists those of them that a rollback on this machine can use now. Only [Follower.Refs] sets it.
	Retained []string

	// names holds the names that each reference has had.
	names map[string][]string
}

// RefsOf returns the references in the incarnations of a secret.
func RefsOf(incarnations []*crdt.Object) Refs {
	r := Refs{Deleted: map[string]time.Time{}, names: namesIn(incarnations)}
	for _, d := range slices.Backward(peer.Deletions(incarnations)) { // a rollback passes references on, so the last deletion counts
		for _, ref := range refsIn(d.Object) {
			r.Deleted[ref] = d.KeptUntil()
		}
	}

	for _, o := range incarnations {
		switch {
		case o.Deleted():
			continue
		case o.HoldsName():
			r.Current = api.Fields(o.Values()).Map(secret.Values)
		default:
			r.Rivals = append(r.Rivals, api.Fields(o.Values()).Map(secret.Values))
		}
		for _, ref := range refsIn(o) {
			delete(r.Deleted, ref)
			if !slices.Contains(r.Kept, ref) {
				r.Kept = append(r.Kept, ref)
			}
		}
	}
	return r
}

// namesIn returns the names of the values in all revisions of a secret, by their references.
func namesIn(incarnations []*crdt.Object) map[string][]string {
	names := map[string][]string{}
	for _, o := range incarnations {
		for _, rev := range o.Revs() {
			for _, op := range rev.Ops {
				if ref := strings.Trim(op.Value, `"`); isRef(ref) {
					names[ref] = append(names[ref], api.Fields{op.Path: op.Value}.Keys(secret.Values)...)
				}
			}
		}
	}
	return names
}

// refsIn returns the references in all revisions of an incarnation, oldest first. It may repeat some.
func refsIn(o *crdt.Object) (refs []string) {
	for _, rev := range o.Revs() {
		for _, op := range rev.Ops {
			if ref := strings.Trim(op.Value, `"`); isRef(ref) {
				refs = append(refs, ref)
			}
		}
	}
	return refs
}

// Split divides the deleted references into those that are still kept at a time, and those that must be erased. Both are sorted.
func (r Refs) Split(now time.Time) (retained, erased []string) {
	for _, ref := range slices.Sorted(maps.Keys(r.Deleted)) {
		if now.Before(r.Deleted[ref]) {
			retained = append(retained, ref)
		} else {
			erased = append(erased, ref)
		}
	}
	return retained, erased
}

// Random returns a random value of letters and digits.
func Random(length int64) string {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	var value []byte
	for b := make([]byte, 1); int64(len(value)) < min(length, secret.MaxLength); {
		rand.Read(b)
		if int(b[0]%64) < len(alphabet) {
			value = append(value, alphabet[b[0]%64])
		}
	}
	return string(value)
}

// DropUnknown removes the references from a spec whose values the cluster doesn't have. It returns a warning for each.
func (r Refs) DropUnknown(key api.Key, f api.Fields) (warnings []string) {
	for _, name := range f.Keys(secret.Values) {
		path := api.Child(secret.Values, name)
		if ref := f.String(path); isRef(ref) && !slices.Contains(r.Kept, ref) && !slices.Contains(r.Retained, ref) {
			delete(f, path)
			warnings = append(warnings, fmt.Sprintf("%s: the value %s was erased, or belongs to another secret or cluster; set it with `peer secret set`", key, name))
		}
	}
	return warnings
}

// Keep adds the current values that a spec lacks.
func (r Refs) Keep(f api.Fields) {
	for name, ref := range r.Current {
		if path := api.Child(secret.Values, name); !f.Has(path) {
			f[path] = api.Str(ref)
		}
	}
}

// Adopt adds the values of the rivals to a spec, since applying it deletes them. One of their passwords may already
// protect data. Adopt returns a warning for each value.
func (r Refs) Adopt(key api.Key, f api.Fields) (warnings []string) {
	for _, rival := range r.Rivals {
		for _, name := range slices.Sorted(maps.Keys(rival)) {
			free := name
			for f.Has(api.Child(secret.Values, free)) {
				free += ".other"
			}
			f[api.Child(secret.Values, free)] = api.Str(rival[name])
			warnings = append(warnings, fmt.Sprintf("%s was created twice during a partition; the other side's value %s is kept as %s", key, name, free))
		}
	}
	return warnings
}

// Complete adds a value from random for each length in f that has none.
func Complete(f api.Fields, random func(length int64) string) {
	for _, name := range f.Keys(secret.Generate) {
		if path := api.Child(secret.Values, name); !f.Has(path) {
			f[path] = api.Str(random(f.Int(api.Child(secret.Generate, name))))
		}
	}
}

// Generate is [Complete] with [Random].
func Generate(f api.Fields) { Complete(f, Random) }

// Seal replaces the values in a spec with references. A value that has not changed keeps its reference. Seal returns the
// new items, which the caller has to store before it writes the spec.
func (v *Vault) Seal(key api.Key, r Refs, f api.Fields) (items []Item, err error) {
	for path, raw := range f {
		names := api.Fields{path: raw}.Keys(secret.Values)
		if len(names) == 0 || isRef(f.String(path)) {
			continue
		}
		var value string
		if json.Unmarshal([]byte(raw), &value) != nil || len(value) > secret.MaxValue || strings.Contains(value, "\x00") {
			return nil, api.Errorf(api.SpecInvalid, "%s: %s must be text of at most %s", key, path, api.FormatBytes(secret.MaxValue))
		}
		item, held := v.Get(key, r.Current[names[0]])
		if !held || item.Value() != value {
			item = Item{key, append(make([]byte, saltSize), value...)}
			rand.Read(item.Salted[:saltSize])
			items = append(items, item)
		}
		f[path] = api.Str(item.Ref())
	}
	return items, nil
}
