package rollback

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/registry"
)

// A deployment's pods need not run its newest spec: that may have failed, or be held at a percentage. A deletion forgets this, and the
// next change ends the percentage. So undoing either restores the spec that served, and not the one that all pods would now get untried.

// restoring returns the edit that gives an object the spec of a revision. A deleted workload returns as a new object, which knows no
// digests, so the spec names them.
func restoring(key api.Key, o *crdt.Object, revision uint64, spec api.Fields) peer.Edit {
	update.KeepOriginal(o.Values(), spec)
	if secret.IsVariables(key) {
		keepVersions(o.Values(), spec)
	}
	if o.Deleted() && IsWorkload(key) {
		pod.PinKept(statusOf(o), pod.DigestLoop(kinds.Catalog().Table(key.Kind)), revision, spec)
	}
	return peer.Edit{Kind: peer.EditApply, Key: key, Fields: spec, Restores: revision}
}

// asBefore changes the edit that undoes a change, if the pods ran another spec before it than the one that it replaced.
func asBefore(e peer.Edit, o *crdt.Object, undone crdt.Rev) peer.Edit {
	if endsPercentage(undone) {
		return beforeCanary(e, o, undone)
	}
	return asServed(e, o)
}

// lastChange returns the change that a rollback of an object undoes by default: its deletion, or else its last revision.
func lastChange(o *crdt.Object) crdt.Rev {
	for _, rev := range slices.Backward(o.Revs()) {
		if rev.Refused == "" && (rev.IsRev || rev.Deletes) {
			return rev
		}
	}
	return crdt.Rev{}
}

// asServed changes an edit that brings back the last spec of a deleted deployment, if its pods ran an earlier one. It leaves others alone.
func asServed(e peer.Edit, o *crdt.Object) peer.Edit {
	if !o.Deleted() || !rollsOut(e.Key) {
		return e
	}
	history := revisionsAfter(o.Revs())
	if e.Restores < history.Newest {
		return e
	}

	served := deployment.Served(history.Newest, e.Fields, statusOf(o))
	if served == 0 && isHeld(history, e) {
		served = history.Previous
	}
	return toEarlier(e, o, history, served)
}

// beforeCanary changes the edit that undoes a change, if a percentage had kept the spec before that change from some pods.
func beforeCanary(e peer.Edit, o *crdt.Object, rev crdt.Rev) peer.Edit {
	revs := o.Revs()
	at := slices.IndexFunc(revs, func(r crdt.Rev) bool { return r.Change == rev.Change })
	history := revisionsAfter(revs[:max(at, 0)])
	if !isHeld(history, e) {
		return e
	}
	return toEarlier(e, o, history, history.Previous)
}

func endsPercentage(rev crdt.Rev) bool {
	return rev.IsRev && slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool {
		return op.Path == deployment.FieldPercent && op.Value == api.Int(100)
	})
}

// isHeld reports whether a person has kept the newest revision, which an edit restores, from some pods. That does not count with
// volumes, since an older program may damage data that the newest has seen.
func isHeld(history lifecycle.Revisions, e peer.Edit) bool {
	return history.Previous > 0 && !history.Everywhere && !pod.HasVolumes(e.Fields)
}

// toEarlier returns the edit that restores a revision in place of another edit, if the history has it.
func toEarlier(e peer.Edit, o *crdt.Object, history lifecycle.Revisions, revision uint64) peer.Edit {
	for _, r := range history.Earlier() {
		if r.Number == revision {
			spec := r.Fields.Clone()
			maps.DeleteFunc(spec, func(path, _ string) bool { return !api.Below(path, "spec") })
			return restoring(e.Key, o, revision, spec)
		}
	}
	return e
}

func rollsOut(key api.Key) bool {
	_, has := kinds.Catalog().FieldOf(key.Kind, deployment.FieldPercent)
	return has
}

func revisionsAfter(revs []crdt.Rev) lifecycle.Revisions {
	kind := registry.Compiled{Kind: deployment.Kind()}
	return kind.Continue(lifecycle.Revisions{}, nil, revs...)
}

// statusOf returns the outputs of an object's steps, without the reports of members.
func statusOf(o *crdt.Object) api.Fields {
	status := api.Fields{}
	for _, r := range o.Registers() { // the order has no effect
		maps.Copy(status, r.Outputs)
	}
	return status
}
