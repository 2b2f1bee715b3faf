package forks

import (
	"maps"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/peer"
)

// create drafts the edits of a new fork. Its Namespace comes first, and has the source's limits.
func (d *draft) create(c *peer.Core, source project) {
	namespace := source.limits.Clone()
	namespace[fork.NamespaceMark] = api.Str("true")
	maps.Copy(namespace, d.settings.Fields())
	d.edits = []peer.Edit{{Kind: peer.EditApply, Key: fork.Key(d.settings.Name), Fields: namespace, MustNotExist: true}}

	confiner := confine.New(c, d.settings)
	confiner.NeedsSizes = namespace.Has("spec.quota.disk")
	for _, key := range source.keys() {
		if !secret.Is(key) {
			d.add(confiner, peer.Edit{Kind: peer.EditApply, Key: d.own(key), Fields: source.specs[key], MustNotExist: true})
		}
	}
	d.addSecrets(confiner, source)
	d.edits, d.notes = confiner.WithNeeded(d.edits), confiner.Notes
}

// add drafts an edit, unless the fork leaves its object out.
func (d *draft) add(confiner *confine.Fork, e peer.Edit) {
	if e, kept := confiner.Edit(e); kept {
		d.edits = append(d.edits, e)
	}
}

// own returns the key that an object of the source has in the fork.
func (d *draft) own(key api.Key) api.Key {
	key.Namespace = d.settings.Name
	return key
}

// change drafts the edits that give an existing fork its new settings.
func (d *draft) change(c *peer.Core, source project) {
	old, _ := fork.Of(c.Cluster(nil), d.settings.Name)
	d.oldEnd = old.Ends
	d.edits = []peer.Edit{confine.Patch(peer.Edit{Key: fork.Key(old.Name)}, old.Fields(), d.settings.Fields())}

	specs := map[api.Key]api.Fields{}
	sitesChange := old.Public != d.settings.Public || !maps.Equal(old.Hosts, d.settings.Hosts)
	for _, o := range confine.Objects(c, old.Name) {
		switch spec := specOf(confine.Written(c, o.Key)); {
		case c.Catalog().Table(o.Key.Kind).IsWorkload() && old.Sleep != d.settings.Sleep:
			specs[o.Key] = withoutSleep(spec, old)
		case isForVisitors(o.Key, spec) && sitesChange:
			specs[o.Key] = withSourceHosts(spec, old)
		}
	}
	for key, spec := range source.specs { // only the source knows the logins that the fork's password has replaced
		if isForVisitors(key, spec) && sitesChange {
			specs[d.own(key)] = spec
		}
	}

	confiner := confine.New(c, d.settings)
	for _, key := range (project{specs: specs}).keys() {
		e, kept := confiner.Edit(peer.Edit{Kind: peer.EditApply, Key: key, Fields: specs[key]})
		if kept {
			d.edits = append(d.edits, e)
		} else if confine.Written(c, key) != nil {
			d.edits = append(d.edits, peer.Edit{Kind: peer.EditDelete, Key: key})
		}
	}
	d.addLackingValues(c, confiner, source)
	d.edits, d.notes = confiner.WithNeeded(d.edits), confiner.Notes
}

func isForVisitors(key api.Key, spec api.Fields) bool {
	return confine.IsSite(key) && !site.IsInternal(spec)
}

// withoutSleep removes the sleep that a fork has given to a spec, in place.
func withoutSleep(spec api.Fields, f fork.Fork) api.Fields {
	if f.Sleep > 0 && spec.Duration(pod.FieldSleep) == f.Sleep {
		delete(spec, pod.FieldSleep)
	}
	return spec
}

// withSourceHosts gives the site of a fork the hosts that its own have replaced, in place.
func withSourceHosts(spec api.Fields, f fork.Fork) api.Fields {
	hosts := spec.Strings(fieldHosts)
	for _, ours := range spec.Strings(fieldHosts) {
		for theirs := range f.Hosts {
			if f.Hosts[theirs] == ours {
				hosts = append([]string{theirs}, hosts...)
			}
		}
	}
	spec[fieldHosts] = api.List(hosts...)
	return spec
}
