package forks

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// addSecrets drafts the secrets of a new fork, after its other objects.
func (d *draft) addSecrets(confiner *confine.Fork, source project) {
	withheld := confine.Withheld(source.specs, confine.SpecsOf(d.edits))
	for _, key := range source.keys() {
		if !secret.Is(key) {
			continue
		}

		e := peer.Edit{Kind: peer.EditApply, Key: d.own(key), Fields: source.specs[key], MustNotExist: true}
		if e, kept := confiner.Withhold(e, withheld); kept {
			d.add(confiner, e)
		}
	}
}

// addLackingValues drafts the values that the changed objects of an existing fork use, and that were withheld until now.
func (d *draft) addLackingValues(c *peer.Core, confiner *confine.Fork, source project) {
	all := confine.Values(source.specs)
	lacking := map[api.Key]api.Fields{}
	for v, isUsed := range confine.UsedValues(all, confine.SpecsOf(d.edits)) {
		key, path := secret.Key(d.settings.Name, v.Secret), api.Child(secret.Values, v.Name)
		if !isUsed || confine.Written(c, key).Has(path) {
			continue
		}
		if lacking[key] == nil {
			lacking[key] = api.Fields{}
		}
		lacking[key][path] = api.Str(all[v])
	}

	for _, key := range slices.SortedFunc(maps.Keys(lacking), api.Key.Compare) {
		e := peer.Edit{Kind: peer.EditPatch, Key: key, Fields: lacking[key]}
		if confine.Written(c, key) == nil {
			e.Kind = peer.EditApply
		}
		d.add(confiner, e)
	}
}
