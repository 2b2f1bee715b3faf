package namespace

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Counts reports whether objects of a kind count against a quota.
func Counts(kind string) bool { return slices.Contains(counted, kind) }

// Check returns an error with the code QuotaExceeded if edits would take a namespace beyond its quota. limits are the fields of its
// Namespace. after has the fields that each edited object would get, with their defaults, or nil if it is deleted.
//
// Edits that ask for no more than before always pass, so that a namespace over its quota can be repaired.
func Check(c lifecycle.Cluster, name string, limits api.Fields, after map[api.Key]api.Fields) *api.Error {
	if len(limits.Sub("spec.quota")) == 0 {
		return nil
	}

	l := newLedger(c, name)
	growth := map[api.Key]usage{}
	var sum usage
	for key, fields := range after {
		if !fields.Has("spec.parent.object") { // people can't change the spec of a child
			growth[key] = l.growth(key, fields, limits)
			sum = sum.plus(growth[key], 1)
		}
	}

	used := l.total()
	for i, r := range resources {
		quota, limited := r.quota(limits)
		switch {
		case !limited:
		case sum[i].unlimited > 0:
			return unlimited(name, i, growth)
		case sum[i].amount > 0 && used[i].amount+sum[i].amount > quota:
			return api.Errorf(api.QuotaExceeded,
				"%s: the quota for %s is %s, of which %s is used, and this needs %s more; nothing was changed",
				Key(name), r.name, r.text(quota), r.text(used[i].amount), r.text(sum[i].amount))
		}
	}
	return nil
}

// growth returns the increase of an object's usage with new fields. A first limit is no increase, since the use was unbounded,
// unless the object alone would exceed the quota.
func (l ledger) growth(key api.Key, fields, limits api.Fields) usage {
	after := l.usage(key, fields)
	u := after.plus(l.usage(key, liveFields(l.cluster, key)), -1)
	for i, r := range resources {
		quota, _ := r.quota(limits)
		if u[i].unlimited < 0 && u[pods].amount <= 0 && after[i].amount <= quota {
			u[i].amount = min(u[i].amount, 0)
		}
	}
	return u
}

func liveFields(c lifecycle.Cluster, key api.Key) api.Fields {
	if o, exists := c.Object(key); exists && !o.Deleted {
		return o.Fields
	}
	return nil
}

// unlimited returns the error for the first object that adds containers or volumes without a limit for a resource.
func unlimited(name string, resource int, growth map[api.Key]usage) *api.Error {
	var keys []api.Key
	for key, u := range growth {
		if u[resource].unlimited > 0 {
			keys = append(keys, key)
		}
	}
	first := slices.MinFunc(keys, api.Key.Compare)

	needs := "resources." + resources[resource].name + " in each container of each revision that runs"
	if resource == disk {
		needs = "a size (for a Compose file, apply such a Volume first)"
	}
	return api.Errorf(api.QuotaExceeded, "%s needs %s, because %s has a quota for %s; nothing was changed",
		first, needs, Key(name), resources[resource].name)
}
