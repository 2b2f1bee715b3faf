package kinds

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// life runs the lifecycle of one object on machine a until it is at rest, as a peer does.
type life struct {
	tb      testing.TB
	g       *lifecycle.Graph
	o       *lifecycle.Object
	cluster *kindtest.Cluster
	host    *kindtest.Host
	derive  func(*lifecycle.Object, lifecycle.Cluster) api.Fields
	ran     []string
}

func newLife(tb testing.TB, kind string, fields api.Fields) *life {
	l := &life{tb: tb, cluster: kindtest.NewCluster(), host: kindtest.NewHost()}
	l.o = &lifecycle.Object{Key: api.Key{Kind: kind, Namespace: "default", Name: "web"}, ID: "id", Rev: 1, Results: map[string]lifecycle.Result{}}
	if kind == "Machine" {
		l.o.Key = api.Key{Kind: kind, Name: "a"}
	}
	k := builtin(kind)
	l.derive = k.Derive
	var err error
	if l.g, err = lifecycle.NewGraph(kind, k.Targets, k.Loops); err != nil {
		tb.Fatal(err)
	}
	l.edit(fields)
	return l
}

func builtin(name string) lifecycle.Kind {
	all := All()
	return all[slices.IndexFunc(all, func(k lifecycle.Kind) bool { return k.Table.Name == name })]
}

func (l *life) edit(fields api.Fields) {
	next := *l.o
	next.Fields = Catalog().Effective(l.o.Key.Kind, fields)
	next.Rev++
	l.o = &next
}

func (l *life) goal() string { return l.o.Fields.String("lifecycle.target") }

func (l *life) derived(o *lifecycle.Object) *lifecycle.Object {
	next := *o
	next.Derived = l.derive(o, l.cluster)
	return &next
}

func (l *life) env() lifecycle.Env {
	machine := l.o.Status().String("status.machine")
	if l.o.Key.Kind == "Machine" {
		machine = "a"
	}
	never := func(string) bool { return false }
	return lifecycle.Env{
		Self: "a", Executor: "a", Machine: machine, Now: l.cluster.Time, Member: l.cluster.Member, Removed: never,
		Running: func(string) (lifecycle.Running, bool) { return lifecycle.Running{}, false },
		Adopt:   never, Effects: never, MayRetry: never,
	}
}

// settle evaluates and runs steps until nothing is left to run.
func (l *life) settle() lifecycle.Evaluation {
	for range 50 {
		o := l.derived(l.o)
		e := l.g.Evaluate(o, l.goal(), l.env())
		if len(e.Run) == 0 {
			return e
		}
		l.carryOut(o, e.Run[0])
	}
	l.tb.Fatalf("no rest; ran %v", l.ran)
	return lifecycle.Evaluation{}
}

func (l *life) carryOut(o *lifecycle.Object, run lifecycle.Run) {
	name := run.Step.Name
	r := lifecycle.Result{Attempt: o.Results[name].Attempt + 1, Phase: lifecycle.PhaseDone, Executor: "a", Reads: run.Reads, Finished: l.cluster.Time}
	var err error
	switch {
	case run.Undo:
		r.Phase = lifecycle.PhaseUndone
		if run.Step.Undo != nil {
			err = run.Step.Undo(context.Background(), l.host, run.Inputs)
			l.ran = append(l.ran, "undo "+name)
		}
	case run.Step.Decide != nil:
		r.Outputs, err = run.Step.Decide(l.cluster, run.Inputs)
		l.ran = append(l.ran, name)
	default:
		r.Outputs, err = run.Step.Do(context.Background(), l.host, run.Inputs)
		l.ran = append(l.ran, name)
	}
	var known *lifecycle.Error
	if err != nil {
		r.Phase, r.Message, r.RetryAt = lifecycle.PhaseFailed, err.Error(), l.cluster.Time.Add(time.Second)
	}
	if errors.As(err, &known) {
		r.Code, r.Outputs = known.Code, known.Outputs
	}
	next := *l.o
	next.Results = maps.Clone(l.o.Results)
	next.Results[name] = r
	l.o = &next
	if run.Step.Decide != nil && !run.Undo && err == nil { // it may read fields that derive from its own decision
		r.Reads = l.g.ReadsHash(l.derived(l.o), name, l.env().Machine)
		next.Results[name] = r
	}
}

// takeRan returns the steps that ran since the last call.
func (l *life) takeRan() []string {
	ran := l.ran
	l.ran = nil
	return ran
}

// If nothing has changed, a step writes again what it expects to write.
func TestExpectations(t *testing.T) {
	for _, kind := range []string{"Pod", "Machine"} {
		l := newLife(t, kind, whole(kind))
		l.settle()
		for _, n := range l.g.Describe().Nodes {
			s, _ := l.g.Step(n.Name)
			if s.Expect == nil {
				continue
			}
			o := l.derived(l.o)
			in := lifecycle.Inputs{Key: o.Key, ID: o.ID, Rev: o.Rev, Fields: o.Fields, Previous: o.Results[n.Name].Outputs, Machine: "a"}
			if got := s.Expect(in); !maps.Equal(got, in.Previous) {
				t.Errorf("%s.%s expects %v and wrote %v", kind, n.Name, got, in.Previous)
			}
		}
	}
}

// The built-in lifecycles compile, the table of each kind names the loop that writes a field as its
// owner, and both lifecycles together converge.
func TestLifecyclesMatchTheTables(t *testing.T) {
	var graphs []*lifecycle.Graph
	for _, kind := range []string{"Pod", "Machine"} {
		l := newLife(t, kind, whole(kind))
		graphs = append(graphs, l.g)
		for _, n := range l.g.Describe().Nodes {
			for _, path := range n.Outputs {
				if api.Below(path, api.LoopStatus(n.Loop)) {
					continue // the path names its owner
				}
				if owner := ownerBelow(t, kind, path); owner != n.Loop {
					t.Errorf("%s.%s is written by loop %s, and the table says that %s owns it", kind, path, n.Loop, owner)
				}
			}
		}
	}
	proof, err := lifecycle.Verify(graphs...)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range proof.Kinds {
		if len(d.Unwritten) > 0 {
			t.Errorf("%s: %v, which no step writes", d.Kind, d.Unwritten)
		}
	}
}

// ownerBelow returns the common owner of all fields at or below a path.
func ownerBelow(t *testing.T, kind, path string) string {
	t.Helper()
	k, _ := Catalog().KindByName(kind)
	var owners []string
	for _, f := range k.Fields {
		if api.Overlap(path, f.Path) {
			owners = append(owners, f.Owner)
		}
	}
	slices.Sort(owners)
	if owners = slices.Compact(owners); len(owners) != 1 {
		return fmt.Sprintf("nobody alone (%q)", owners)
	}
	return owners[0]
}
