package kindtest

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Start is the initial time of a [Cluster].
var Start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Cluster is a fake view of the machines a and b, and of the objects that a test adds.
type Cluster struct {
	All          []*lifecycle.Object
	Dead         map[string]lifecycle.Member
	Reservations map[string]lifecycle.Reservation
	Promised     lifecycle.Reservation
	Time         time.Time
	Asked        []string
	Wakes        []time.Time
	random       uint64
}

var _ lifecycle.Cluster = (*Cluster)(nil)

// NewCluster returns a cluster of the machines a and b.
func NewCluster() *Cluster {
	return &Cluster{
		All:  []*lifecycle.Object{Machine("a", nil), Machine("b", nil)},
		Dead: map[string]lifecycle.Member{}, Reservations: map[string]lifecycle.Reservation{}, Time: Start,
	}
}

// Machine returns a machine that is ready and has 4 cores and 8 Gi. The fields replace the
// defaults.
func Machine(name string, fields api.Fields) *lifecycle.Object {
	all := api.Fields{"lifecycle.target": `"ready"`, "spec.reserve.cpu": `"0"`, "spec.reserve.memory": `"0"`}
	maps.Copy(all, fields)
	status := lifecycle.Outputs{
		"status.capacity.cpu": `"4"`, "status.capacity.memory": `"8Gi"`, "status.ready": "true",
		"status.prefix": api.Str("fd00::" + name + ":0:0/96"), "status.address": api.Str("192.0.2." + fmt.Sprint(name[0]-'a'+1)),
	}
	return &lifecycle.Object{
		Key: api.Key{Kind: "Machine", Name: name}, ID: "machine-" + name, Rev: 1, Fields: all,
		Results: map[string]lifecycle.Result{"inventory": {Outputs: status, Phase: lifecycle.PhaseDone, Executor: name}},
	}
}

// Inputs returns the inputs of a step of pod web on machine a.
func Inputs(fields api.Fields) lifecycle.Inputs {
	return lifecycle.Inputs{
		Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web"}, ID: "id", Rev: 3, Fields: fields,
		Previous: lifecycle.Outputs{}, Machine: "a", Attempt: 1,
	}
}

// Failure returns the error of a step, or fails the test if it has no code.
func Failure(t *testing.T, err error) *lifecycle.Error {
	t.Helper()
	var known *lifecycle.Error
	if !errors.As(err, &known) {
		t.Fatalf("got error %v, want one with a code", err)
	}
	return known
}

// Objects implements [lifecycle.View].
func (c *Cluster) Objects(kind string) []*lifecycle.Object {
	return slices.DeleteFunc(slices.Clone(c.All), func(o *lifecycle.Object) bool { return o.Key.Kind != kind })
}

// Object implements [lifecycle.Cluster].
func (c *Cluster) Object(key api.Key) (*lifecycle.Object, bool) {
	for _, o := range c.All {
		if o.Key == key {
			return o, true
		}
	}
	return nil, false
}

// Member implements [lifecycle.View]. Machines are alive unless they are in Dead.
func (c *Cluster) Member(name string) lifecycle.Member {
	if m, ok := c.Dead[name]; ok {
		return m
	}
	return lifecycle.Member{Alive: true}
}

// The other methods of [lifecycle.Cluster].

func (c *Cluster) Belongs(name string) bool { return !c.Member(name).Removed }

func (c *Cluster) Reserved(name string, _ api.Key) lifecycle.Reservation { return c.Reservations[name] }

func (c *Cluster) Placed(string, api.Key) int { return 0 }

func (c *Cluster) Siblings(api.Key) map[string]int { return nil }

func (c *Cluster) Held(string) lifecycle.Reservation { return c.Promised }

func (c *Cluster) Now() time.Time { return c.Time }

func (c *Cluster) Random() uint64 { c.random++; return c.random * 0x9E3779B97F4A7C15 }

func (c *Cluster) Done(o *lifecycle.Object, step string) bool {
	return o.Results[step].Phase == lifecycle.PhaseDone
}

func (c *Cluster) Children(*lifecycle.Object, string) []lifecycle.ChildState { return nil }

func (c *Cluster) Ask(name string) { c.Asked = append(c.Asked, name) }

func (c *Cluster) WakeAt(t time.Time) { c.Wakes = append(c.Wakes, t) }

func (c *Cluster) Follow(key api.Key) (*lifecycle.Object, bool) { return c.Object(key) }

func (c *Cluster) Users(api.Key) []*lifecycle.Object { return nil }

func (c *Cluster) Cached(_ *lifecycle.Object, compute func() any) any { return compute() }

func (c *Cluster) Cluster() lifecycle.Cluster { return c }

func (c *Cluster) Peek(key api.Key) (*lifecycle.Object, bool) { return c.Object(key) }

func (c *Cluster) Find(kind string, wanted func(lifecycle.Outline) bool) iter.Seq[*lifecycle.Object] {
	return slices.Values(slices.DeleteFunc(c.Objects(kind), func(o *lifecycle.Object) bool { return !wanted(lifecycle.OutlineOf(o)) }))
}

func (c *Cluster) Lookup(ix lifecycle.Index, kind string, terms []string) []*lifecycle.Object {
	return slices.DeleteFunc(c.Objects(kind), func(o *lifecycle.Object) bool { return !ix.Has(o, terms...) })
}

func (c *Cluster) LookupKeys(ix lifecycle.Index, kind string, terms []string) (keys []api.Key) {
	for _, o := range c.Lookup(ix, kind, terms) {
		keys = append(keys, o.Key)
	}
	return keys
}

// Standing counts every object as up, so a pod waits for no requirement.
func (c *Cluster) Standing(string) lifecycle.Standing {
	return lifecycle.Standing{Exists: true, Up: true}
}

func (c *Cluster) Holding(string) []*lifecycle.Object          { return nil }
func (c *Cluster) Kin(_, _ string) []*lifecycle.Object         { return nil }
func (c *Cluster) DeletedOutputs(api.Key, string) []api.Fields { return nil }
func (c *Cluster) Nearest(_, _ string) string                  { return "" }
func (c *Cluster) Started(string) bool                         { return false }
func (c *Cluster) Lapsed(string) bool                          { return false }
func (c *Cluster) UpToDate() bool                              { return false }
func (c *Cluster) IsPlan() bool                                { return false }
func (c *Cluster) Edited(api.Key) bool                         { return false }
