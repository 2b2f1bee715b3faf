package forks

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/confine"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// value names one value of a secret, in any namespace.
type value struct{ secret, name string }

// usedValues returns the values of the project's secrets that some specs of one namespace use.
func (p project) usedValues(specs map[api.Key]api.Fields) map[value]bool {
	used, all := map[value]bool{}, p.values()
	for _, kind := range kinds.All() {
		for user, spec := range specs {
			if user.Kind != kind.Table.Name || kind.Uses == nil {
				continue
			}
			for v := range all {
				isIt := func(name string) bool { return name == v.name }
				used[v] = used[v] || len(kind.Uses(spec, secret.Key(user.Namespace, v.secret), isIt)) > 0
			}
		}
	}
	return used
}

// values returns the values of the project's secrets.
func (p project) values() map[value]string {
	all := map[value]string{}
	for key, spec := range p.specs {
		if !secret.Is(key) {
			continue
		}
		for name, content := range spec.Map(secret.Values) {
			all[value{key.Name, name}] = content
		}
	}
	return all
}

// withheld returns the values that only the left-out parts of the project use. That includes unused copies of them, such as the
// variables that a deploy has stored.
func (p project) withheld(kept []peer.Edit) map[value]bool {
	inSource, inFork, all := p.usedValues(p.specs), p.usedValues(specsOf(kept)), p.values()
	contents := map[string]bool{}
	for v, content := range all {
		if inSource[v] && !inFork[v] {
			contents[content] = true
		}
	}

	withheld := map[value]bool{}
	for v, content := range all {
		withheld[v] = contents[content] && !inFork[v]
	}
	return withheld
}

func specsOf(edits []peer.Edit) map[api.Key]api.Fields {
	specs := map[api.Key]api.Fields{}
	for _, e := range edits {
		specs[e.Key] = e.Fields
	}
	return specs
}

// addSecrets drafts the secrets of a new fork, after its other objects.
func (d *draft) addSecrets(confiner *confine.Fork, source project) {
	withheld := source.withheld(d.edits)
	for _, key := range source.keys() {
		if !secret.Is(key) {
			continue
		}

		spec := source.specs[key].Clone()
		var lacks []string
		for _, name := range spec.Keys(secret.Values) {
			if withheld[value{key.Name, name}] {
				delete(spec, api.Child(secret.Values, name))
				delete(spec, api.Child(secret.Generate, name))
				lacks = append(lacks, name)
			}
		}
		if len(lacks) > 0 {
			note := fmt.Sprintf("%s: the fork leaves out %s, which nothing in it uses", d.own(key), strings.Join(lacks, ", "))
			confiner.Notes = append(confiner.Notes, note)
		}
		if len(lacks) == 0 || len(spec.Keys(secret.Values)) > 0 {
			d.add(confiner, peer.Edit{Kind: peer.EditApply, Key: d.own(key), Fields: spec, MustNotExist: true})
		}
	}
}

// addLackingValues drafts the values that the changed objects of an existing fork use, and that were withheld until now.
func (d *draft) addLackingValues(c *peer.Core, confiner *confine.Fork, source project) {
	all := source.values()
	lacking := map[api.Key]api.Fields{}
	for v, isUsed := range source.usedValues(specsOf(d.edits)) {
		key, path := secret.Key(d.settings.Name, v.secret), api.Child(secret.Values, v.name)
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
