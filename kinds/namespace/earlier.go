package namespace

import (
	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// WithinEarlier reports whether edits leave a namespace within its quota, its present usage, or its usage at an earlier time, whichever
// is the highest for each resource. The arguments are those of [Check]. earlier has the objects that differed then, in the form of after.
func WithinEarlier(c lifecycle.Cluster, name string, limits api.Fields, after, earlier map[api.Key]api.Fields) bool {
	l := newLedger(c, name)
	asked, had := l.totalWith(after), l.totalWith(earlier).max(l.total())
	for i, r := range resources {
		quota, limited := r.quota(limits)
		if limited && (asked[i].unlimited > had[i].unlimited || asked[i].amount > max(quota, had[i].amount)) {
			return false
		}
	}
	return true
}

// totalWith returns the usage of the namespace if some objects had other fields.
func (l ledger) totalWith(changed map[api.Key]api.Fields) usage {
	sum := l.total()
	for key, fields := range changed {
		live := liveFields(l.cluster, key)
		if !fields.Has("spec.parent.object") && !live.Has("spec.parent.object") { // a child counts through its parent
			sum = sum.plus(l.usage(key, fields), 1).plus(l.usage(key, live), -1)
		}
	}
	return sum
}
