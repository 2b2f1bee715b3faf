package rollback

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// An earlier spec may show a credential in clear text that a person has since changed, and moved into a secret. Every viewer can read
// the earlier one, so a rollback keeps the reference.

// Credentials finds the credentials that a rollback would bring back. It is a copy, which may be used outside of the core.
type Credentials struct {
	// now has the objects of the namespaces that the rollback changes.
	now specs
	// earlier lists the values that the credentials of their projects have had.
	earlier []sealed
	value   func(key api.Key, ref string) (string, bool)
}

// valueName names a value of a secret.
type valueName struct {
	secret api.Key
	name   string
}

func (v valueName) reference() string { return "${secret/" + v.secret.Name + ":" + v.name + "}" }

// sealed is one version of a value, by its reference in the vault.
type sealed struct {
	valueName
	ref string
}

// CredentialsOf returns the credentials that some edits concern. value opens a reference of the vault, if this machine has it.
func CredentialsOf(c *peer.Core, edits []peer.Edit, value func(key api.Key, ref string) (string, bool)) Credentials {
	namespaces := map[string]bool{}
	for _, e := range edits {
		namespaces[e.Key.Namespace] = true
	}

	k := Credentials{now: specs{}, value: value}
	for _, key := range c.Keys() {
		if key.Namespace == "" || !namespaces[key.Namespace] {
			continue
		}
		seen, exists := c.See(key)
		if !exists || seen.Object == nil || seen.Object.Deleted || seen.Object.Fields.Has("spec.parent.object") {
			continue
		}

		k.now[key] = api.Fields(seen.Folded.Values()).Clone()
		if !secret.IsVariables(key) {
			continue
		}
		for _, rev := range seen.Folded.Revs() {
			written := api.Fields{}
			for _, op := range rev.Ops {
				if op.Value != "" && rev.Refused == "" {
					written[op.Path] = op.Value
				}
			}
			for _, name := range written.Keys(secret.Values) {
				if secret.NamesCredential(name) {
					k.earlier = append(k.earlier, sealed{valueName{key, name}, written.String(api.Child(secret.Values, name))})
				}
			}
		}
	}
	return k
}

// Keep returns the edits of a person's rollback, with today's references in place of the credentials that have changed since. It fails if
// one would come back all the same. The notes name those that stay, and the files that go back with theirs.
func (k Credentials) Keep(undoing []peer.Edit) (edits []peer.Edit, notes []string, fault *api.Error) {
	edits, notes = k.keepFiles(undoing)
	edits, found := k.refer(edits)
	if len(found.stuck) > 0 {
		const format = "the earlier revision of %s shows a credential that has been changed since (%s, in %s), and every viewer can " +
			"read it; nothing was changed. Deploy the earlier files with today's credentials instead"
		first := found.stuck[0]
		return nil, nil, api.Errorf(api.Invalid, format, first.object, first.name, first.path)
	}

	// Restored data may need the password of its time.
	withData := slices.ContainsFunc(edits, func(e peer.Edit) bool { return e.Fields.Has(volume.FieldRestore) })
	if fault := k.refuseStaleFiles(edits); fault != nil && !withData {
		return nil, nil, fault
	}

	for _, v := range found.names() {
		at := api.Child(secret.Values, v.name)
		i := slices.IndexFunc(edits, func(e peer.Edit) bool { return e.Key == v.secret && e.Fields.Has(at) })
		if i >= 0 && withData {
			continue
		}
		if i >= 0 {
			edits[i].Fields[at] = k.now[v.secret][at]
		}
		notes = append(notes, fmt.Sprintf("%s: %s keeps its value, since the earlier revision shows the one before to every viewer",
			v.secret, v.name))
	}

	for _, e := range edits {
		if e.Key == config.Key(e.Key.Namespace, config.Inventory) {
			found.dropVariables(e)
		}
	}
	return edits, append(notes, k.nameFiles(edits)...), nil
}

// Name returns the notes for the edits that undo a failed change. All its credentials go back, since they may be the cause.
func (k Credentials) Name(edits []peer.Edit) (notes []string) {
	_, found := k.refer(edits)
	for _, v := range found.names() {
		notes = append(notes, fmt.Sprintf("%s is back in clear text with its earlier value, which every viewer can read", v.name))
	}
	for _, s := range found.stuck {
		notes = append(notes, fmt.Sprintf("%s is back with an earlier credential, which every viewer can read", s.object))
	}
	return append(slices.Compact(notes), k.nameFiles(edits)...)
}

// clearText is an earlier value of a credential.
type clearText struct {
	valueName
	text string
}

// exposures are the changed credentials that some specs show.
type exposures struct {
	replaced []clearText
	// stuck lists the fields with one that no reference can replace.
	stuck []shownIn
}

// shownIn is a field that shows the earlier value of a named credential.
type shownIn struct {
	object     api.Key
	path, name string
}

func (x exposures) names() (names []valueName) {
	for _, c := range x.replaced {
		names = append(names, c.valueName)
	}
	slices.SortFunc(names, func(a, b valueName) int { return cmp.Or(a.secret.Compare(b.secret), cmp.Compare(a.name, b.name)) })
	return slices.Compact(names)
}

// dropVariables takes the replaced credentials out of an inventory, from where the next deploy would bring them back.
func (x exposures) dropVariables(inventory peer.Edit) {
	var plain map[string]string
	if json.Unmarshal([]byte(inventory.Fields.String(config.InventoryVariables)), &plain) != nil {
		return
	}

	before := len(plain)
	for _, c := range x.replaced {
		if c.secret.Namespace == inventory.Key.Namespace && strings.Contains(plain[c.name], c.text) {
			delete(plain, c.name)
		}
	}
	if len(plain) < before {
		text, _ := json.Marshal(plain) // strings marshal
		inventory.Fields[config.InventoryVariables] = api.Str(string(text))
	}
}

// refer returns copies of some edits, in which references replace the changed credentials. It first compares each text with the one
// that has its place today. It then searches all others for the values that it has found so, and for those that the secret has had.
func (k Credentials) refer(undoing []peer.Edit) (edits []peer.Edit, found exposures) {
	known := k.changed()
	for _, e := range undoing {
		e.Fields = maps.Clone(e.Fields)
		edits = append(edits, e)
	}

	for _, e := range edits {
		found.replaced = append(found.replaced, k.referByPlace(e, known)...)
	}
	known = slices.DeleteFunc(append(known, found.replaced...), k.isCommon)
	slices.SortStableFunc(known, func(a, b clearText) int { return len(b.text) - len(a.text) }) // a URL before its password

	for _, e := range edits {
		if e.Kind != peer.EditApply || isHolder(e.Key) {
			continue
		}
		replaced, stuck := referByValue(e, known)
		found.replaced = append(found.replaced, replaced...)
		found.stuck = slices.Concat(found.stuck, stuck, k.lostReferences(e))
	}
	return edits, found
}

// changed returns the earlier values of the projects' credentials.
func (k Credentials) changed() (list []clearText) {
	for _, s := range k.earlier {
		if text, has := k.value(s.secret, s.ref); has && k.hasChanged(s.valueName, text) {
			list = append(list, clearText{s.valueName, text})
		}
	}
	return list
}

// current returns today's value, and whether the secret has one. The text is empty if it has not reached this machine.
func (k Credentials) current(v valueName) (text string, exists bool) {
	ref := k.now[v.secret].String(api.Child(secret.Values, v.name))
	if ref != "" {
		text, _ = k.value(v.secret, ref)
	}
	return text, ref != ""
}

// hasChanged reports whether a value exists, and differs from a text.
func (k Credentials) hasChanged(v valueName, text string) bool {
	current, exists := k.current(v)
	return exists && current != text
}

// isCommon reports whether an earlier credential may mean something else: it is short, a word, or still in a spec.
func (k Credentials) isCommon(c clearText) bool {
	const minDistinct, minWord = 8, 16
	isWord := !strings.ContainsFunc(c.text, func(r rune) bool { return r < 'a' || r > 'z' })
	if len(c.text) < minDistinct || (isWord && len(c.text) < minWord) {
		return true
	}

	for key, f := range k.now {
		if key.Namespace == c.secret.Namespace && !isHolder(key) && slices.ContainsFunc(slices.Collect(maps.Values(f)), c.isIn) {
			return true
		}
	}
	return false
}

// isIn reports whether a field, as it is encoded, has the text.
func (c clearText) isIn(field string) bool { return strings.Contains(field, unquoted(c.text)) }

func unquoted(text string) string {
	quoted := api.Str(text)
	return quoted[1 : len(quoted)-1]
}

func isHolder(key api.Key) bool { return secret.Is(key) || key == config.Key(key.Namespace, key.Name) }
