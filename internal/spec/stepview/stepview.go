// Package stepview reads the optional parts of a [lifecycle.View], for the built-in kinds.
//
// The engine's views are [Complete], which the compiler checks. A test's fake may lack parts, and so does a view that wraps
// another, such as a forecast's. Each function names its fallback.
package stepview

import (
	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/lookup"
	"starling.dev/starling/lifecycle"
)

// Complete is a cluster with all optional parts that belong to no single kind.
type Complete interface {
	lifecycle.Cluster
	lifecycle.Finder
	lifecycle.Holders
	lifecycle.Kinship
	lifecycle.Others
	lifecycle.Starts
	lookup.Indexer
	Levels
	Leases
	Past
}

// Levels is the part of a cluster that saves reading all machines.
type Levels interface {
	// UpToDate reports whether no machine is below the latest level of features.
	UpToDate() bool
}

// Leases is the part of a view that knows the leases of this machine.
type Leases interface {
	// Lapsed reports whether a pod's guard has stopped its containers, since a lease has run out.
	Lapsed(podID string) bool
}

// Past is the part of a view that knows the deleted incarnations of a name.
type Past interface {
	// DeletedOutputs returns the last outputs of a step in each of them, newest first. They must not be modified.
	DeletedOutputs(key api.Key, step string) []api.Fields
}

// Advisor is the part of a view that has conclusions from measurements. A view without it gives no advice.
type Advisor[T any] interface {
	// Advice returns the last advice for the object with an identity.
	Advice(id string) T
}

// UpToDate calls [Levels]. Without that it returns false, and the caller reads the machines.
func UpToDate(v lifecycle.View) bool {
	levels, ok := v.(Levels)
	return ok && levels.UpToDate()
}

// Lapsed calls [Leases]. Without that it returns false.
func Lapsed(v lifecycle.View, podID string) bool {
	leases, ok := v.(Leases)
	return ok && leases.Lapsed(podID)
}

// DeletedOutputs calls [Past]. Without that it returns none.
func DeletedOutputs(v lifecycle.View, key api.Key, step string) []api.Fields {
	if past, ok := v.(Past); ok {
		return past.DeletedOutputs(key, step)
	}
	return nil
}

// Others returns the view's [lifecycle.Others]. Without that, every object counts as up, so a pod waits for no requirement.
func Others(v lifecycle.View) lifecycle.Others {
	if others, ok := v.(lifecycle.Others); ok {
		return others
	}
	return allUp{}
}

type allUp struct{}

func (allUp) Standing(string) lifecycle.Standing { return lifecycle.Standing{Exists: true, Up: true} }
func (allUp) Nearest(_, _ string) string         { return "" }

// Started calls [lifecycle.Starts]. Without that it returns false, so a pod waits until the object is up.
func Started(v lifecycle.View, key string) bool {
	starts, ok := v.(lifecycle.Starts)
	return ok && starts.Started(key)
}

// Holding calls [lifecycle.Holders]. Without that it returns none, so every value seems free.
func Holding(v lifecycle.View, value string) []*lifecycle.Object {
	if holders, ok := v.(lifecycle.Holders); ok {
		return holders.Holding(value)
	}
	return nil
}

// Kin calls [lifecycle.Kinship]. Without that it returns none, so the scheduler spreads only the pods of one parent.
func Kin(c lifecycle.Cluster, namespace, kin string) []*lifecycle.Object {
	if kinship, ok := c.(lifecycle.Kinship); ok {
		return kinship.Kin(namespace, kin)
	}
	return nil
}

// Peek returns an object without recording the read. Without [lifecycle.Kinship] it is an ordinary read.
func Peek(c lifecycle.Cluster, key api.Key) (*lifecycle.Object, bool) {
	if kinship, ok := c.(lifecycle.Kinship); ok {
		return kinship.Peek(key)
	}
	return c.Object(key)
}

// IsPlan reports whether a view is that of a plan. Only those are a [lifecycle.Preview].
func IsPlan(v lifecycle.View) bool {
	_, ok := v.(lifecycle.Preview)
	return ok
}

// Edited reports whether a view is that of a plan whose change set includes an object.
func Edited(v lifecycle.View, key api.Key) bool {
	plan, ok := v.(lifecycle.Preview)
	return ok && plan.Edited(key)
}
