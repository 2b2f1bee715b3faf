package engine

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/sched"
)

// membership is this peer's view of the machines. It selects the executor of each object.
type membership struct {
	turn    *turn.Turn
	silence *voters.Silence

	// eligible are the managers that may execute; nil if outdated. era is the number of times that
	// the list was computed.
	eligible []string
	era      uint64
	// before has the machines as of the last call of takeJoins.
	before turn.Directory
}

// takeJoins returns the names of the machines that have joined since the last call. only is false if others have changed, too.
func (e *membership) takeJoins() (names map[string]bool, only bool) {
	before, now := e.before.Known, e.turn.Trust.Known
	e.before = *e.turn.Trust

	kept := 0
	for _, m := range e.turn.Trust.List {
		switch was, known := before.ByID(m.ID); {
		case !known:
			put(&names, m.Name, true)
		case was.Removed || was.Name != m.Name || before.IsManager(m.ID) != now.IsManager(m.ID):
			return nil, false
		default:
			kept++
		}
	}
	return names, len(names) > 0 && kept == len(before.Members()) && before.HasRanks() == now.HasRanks()
}

// member returns this peer's view of a machine.
func (e *membership) member(name string) lifecycle.Member {
	if self := e.turn.Self; name == self.Name {
		return lifecycle.Member{Alive: true, Voter: e.silence.IsVoter(self.ID), Untrusted: e.turn.Trust.Untrusted(self.ID)}
	}
	id, ok := e.turn.Trust.IDOf(name)
	if !ok {
		return lifecycle.Member{Since: e.turn.Now, Removed: true}
	}
	r := e.turn.Members.Get(id, e.turn.Now)
	m := lifecycle.Member{Alive: r.Alive, Since: r.Since, Voter: e.silence.IsVoter(id), Untrusted: e.turn.Trust.Untrusted(id)}
	if !r.Alive {
		m.Answered, m.Early = r.Answered, r.Early
		m.Silent, _, _ = e.silence.Silent(id)
		m.Reprieved = !m.Silent && !e.silence.Reprieve().IsZero()
	}
	return m
}

func (e *membership) removed(machine string) bool {
	_, ok := e.turn.Trust.IDOf(machine)
	return !ok
}

func (e *membership) selfRef() crdt.Ref { return crdt.Ref{Kind: "Machine", Name: e.turn.Self.Name} }

// candidates returns the eligible managers.
func (e *membership) candidates() []string {
	if e.eligible == nil {
		e.eligible = []string{}
		for _, m := range e.turn.Trust.Managers {
			if e.turn.Members.Alive(m.ID) {
				e.eligible = append(e.eligible, m.Name)
			}
		}
		if len(e.eligible) == 0 { // a member that is cut off keeps its objects as they are, and waits for a silent manager
			for _, m := range e.turn.Trust.Managers {
				e.eligible = append(e.eligible, m.Name)
			}
		}
		e.era++
	}
	return e.eligible
}

// executor returns the eligible manager that rendezvous hashing selects for the object.
func (e *membership) executor(t *tracked) string {
	eligible := e.candidates()
	if t.era != e.era {
		t.executor, t.era = sched.Executor(api.Key(t.ref).String(), eligible), e.era
	}
	return t.executor
}

// executes reports whether this peer is the object's executor. It is not, as long as a member that once
// won against it is eligible.
func (e *membership) executes(t *tracked) bool {
	if id, ok := e.turn.Trust.IDOf(t.executor); ok && id != e.turn.Self.ID && e.turn.Members.Alive(id) {
		return false
	}

	eligible := e.candidates()
	if t.era != e.era { // any higher score rules this machine out, so stop at the first
		key := api.Key(t.ref).String()
		own := sched.Score(key, e.turn.Self.Name)
		if i := slices.IndexFunc(eligible, func(other string) bool { return sched.Score(key, other) > own }); i >= 0 {
			t.executor = eligible[i]
			return false
		}
	}
	return e.executor(t) == e.turn.Self.Name
}
