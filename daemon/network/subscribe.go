package network

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
)

// subscription passes the changes of one kind of objects to a part of this machine.
type subscription struct {
	kind string
	// version is the version of the state that was read last. 0 reads all objects again.
	version uint64
	// update receives each object that has changed, or nil for one that is gone.
	update func(api.Key, *lifecycle.Object)
	// known returns the objects that update has received, without those that are gone.
	known func() []api.Key
}

// changes is the method Changes of a [peer.Core].
type changes func(kind string, since uint64, visit func(api.Key, *lifecycle.Object)) (version uint64, all bool)

// read passes on what has changed since the last call.
func (s *subscription) read(from changes) {
	exists := map[api.Key]bool{}
	version, all := from(s.kind, s.version, func(k api.Key, o *lifecycle.Object) {
		exists[k] = true
		s.update(k, o)
	})
	s.version = version
	if !all {
		return
	}
	for _, k := range s.known() {
		if !exists[k] {
			s.update(k, nil)
		}
	}
}

// keep returns a subscription that keeps an entry for each object of a kind, except those that are being deleted.
func keep[T any](kind string, entries map[api.Key]T, entry func(*lifecycle.Object) T) *subscription {
	update := func(k api.Key, o *lifecycle.Object) {
		if o == nil || o.Deleted {
			delete(entries, k)
		} else {
			entries[k] = entry(o)
		}
	}
	return &subscription{kind: kind, update: update, known: func() []api.Key { return slices.Collect(maps.Keys(entries)) }}
}

// namespaceFilter hides the objects of some namespaces from a subscription, as if they were gone.
type namespaceFilter struct {
	of     []*subscription
	hidden []string
	// hides selects further objects. Optional.
	hides func(*lifecycle.Object) bool
}

// apply makes a subscription the filter's, and returns it.
func (n *namespaceFilter) apply(s *subscription) *subscription {
	update := s.update
	s.update = func(k api.Key, o *lifecycle.Object) {
		// An internal site needs no certificate, and the pods of other namespaces may call it.
		if o != nil && slices.Contains(n.hidden, k.Namespace) && !sitekind.IsInternal(o.Fields) {
			o = nil
		}
		if o != nil && n.hides != nil && n.hides(o) {
			o = nil
		}
		update(k, o)
	}
	n.of = append(n.of, s)
	return s
}

// set replaces the hidden namespaces. It takes effect with the subscription's next read.
func (n *namespaceFilter) set(hidden []string) {
	if !slices.Equal(hidden, n.hidden) {
		n.hidden = hidden
		n.reread()
	}
}

// reread makes the subscriptions read all objects again.
func (n *namespaceFilter) reread() {
	for _, s := range n.of {
		s.version = 0
	}
}

// sorted returns the entries in the order of their keys.
func sorted[T any](entries map[api.Key]T) []T {
	list := slices.Grow([]T(nil), len(entries))
	for _, k := range slices.SortedFunc(maps.Keys(entries), api.Key.Compare) {
		list = append(list, entries[k])
	}
	return list
}

// State describes the machines that are in doubt or far, and this machine's services, sites and policies, one line each.
func (f *Follower) State() string {
	var b strings.Builder
	for _, m := range f.directory.Machines() {
		if m.Doubtful {
			fmt.Fprintf(&b, "machine/%s is in doubt: its pods get connections only if no other pod can take them\n", m.Name)
		}
		if m.Far {
			fmt.Fprintf(&b, "machine/%s is far: near pods come before its pods\n", m.Name)
		}
	}
	for _, s := range f.directory.Services() {
		for _, forward := range s.Forwards() {
			fmt.Fprintf(&b, "%s\n  %s\n", s.Key, forward)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	b.WriteString(f.balancer.state() + f.sitesState())
	if lines := f.host.entrances.String(); lines != "" {
		b.WriteString("entrances\n")
		for line := range strings.Lines(lines) {
			b.WriteString("  " + line)
		}
	}
	plan := f.planLocked().String() + f.borders.plan.String()
	if plan != "" {
		b.WriteString("policies\n")
	}
	for line := range strings.Lines(plan) {
		b.WriteString("  " + line)
	}
	return b.String()
}
