package engine

import (
	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// feedLength is the number of recent changes that are kept for followers.
const feedLength = 8192

// feed lists the recently changed objects in order. base is the number of earlier ones, plus an
// offset that differs between incarnations of the peer.
type feed struct {
	base uint64
	list []*tracked
}

// changed adds an object to the feed.
func (f *feed) changed(t *tracked) {
	if len(f.list) >= 2*feedLength {
		f.base += feedLength
		f.list = append(f.list[:0], f.list[feedLength:]...)
	}
	f.list = append(f.list, t)
}

// Version returns a number that changes whenever an object does. It is never 0.
func Version(q Queries) uint64 { return q.e.table.feed.base + uint64(len(q.e.table.feed.list)) + 1 }

// Changes visits the objects of a kind that changed since the version that an earlier call
// returned. It visits each once, with nil for one that is gone. If the version is 0 or too old, it
// visits every existing object, and all is true. Objects are immutable and may be kept.
func (q Queries) Changes(kind string, since uint64, visit func(api.Key, *lifecycle.Object)) (version uint64, all bool) {
	f := &q.e.table.feed
	version = Version(q)
	if since <= f.base || since > version {
		for _, t := range q.e.table.tracked(kind) {
			if o := t.shown(); o != nil {
				visit(api.Key(t.ref), o)
			}
		}
		return version, true
	}
	seen := map[*tracked]bool{}
	for _, t := range f.list[since-1-f.base:] {
		if t.ref.Kind == kind && !seen[t] {
			seen[t] = true
			visit(api.Key(t.ref), t.shown())
		}
	}
	return version, false
}

// shown returns the object, or nil if it is gone.
func (t *tracked) shown() *lifecycle.Object {
	if t.gone {
		return nil
	}
	return t.snap()
}
