package engine

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
)

// table holds all objects, with indexes of them. Its methods change nothing but caches.
type table struct {
	turn    *turn.Turn
	replica *replica.Replica
	agenda  *agenda
	catalog *catalog

	objects map[crdt.Ref]*tracked
	lists   map[string][]*lifecycle.Object   // sorted by key; nil if outdated
	names   *crdt.Names                      // one copy of each name
	placed  index                            // machine name -> objects placed on it
	usage   map[string]lifecycle.Reservation // machine name -> total of their reservations
	// ofKind maps a kind to its part of objects.
	ofKind index
	// indexes holds the indexes of each kind that have been used since the start, sorted by name.
	indexes map[string][]*termIndex
	// vacating maps a machine to the pods that are placed elsewhere, and that it has yet to stop, and to the volumes whose synchronous
	// copy it has.
	vacating index
	// children maps the key of a parent to its children, for all its incarnations.
	children index
	// users maps the topic of an object to those that need it.
	users index
	// holders maps a value of [lifecycle.Kind.Unique] to the objects that have it.
	holders index
	// kin maps a kinTopic to the objects with that kin, except deleted ones and those of which only a note is known.
	kin index
	// evictable lists the cached objects that may be evicted, oldest first. limit is their number.
	evictable []*tracked
	limit     int
	feed      feed
	// upToDate caches [view.UpToDate]; nil if outdated.
	upToDate *bool
}

func newTable(cfg Config, t *turn.Turn, log *replica.Replica, a *agenda, c *catalog) *table {
	return &table{
		agenda: a, catalog: c, turn: t, replica: log, limit: cfg.Warm,
		objects: map[crdt.Ref]*tracked{}, lists: map[string][]*lifecycle.Object{}, names: crdt.NewNames(maxNames),
		kin:    index{},
		placed: index{}, usage: map[string]lifecycle.Reservation{}, children: index{}, users: index{}, feed: feed{base: cfg.Seed >> 2},
		holders: index{}, vacating: index{}, ofKind: index{},
	}
}

// tracked is the engine's state of one object.
type tracked struct {
	ref       crdt.Ref
	kind      *registry.Compiled
	of        *table
	life      uint64          // short ID of its incarnation; 0 if the object does not exist
	warm      *warm           // nil if evicted
	evictable bool            // listed in table.evictable
	marked    bool            // queued in agenda.queue
	unseen    bool            // not evaluated since the start; a note is believed
	verdict   lifecycle.State // of the last evaluation; "" if this peer has not evaluated it
	gone      bool            // deleted, and all its steps undone
	stopped   bool            // its lifecycle.target was stopped when it was last decoded
	left      bool            // at the last evaluation nothing of it concerned this peer

	// othersReleased says that the reservations of the name's other incarnations were checked since this one got it.
	othersReleased bool
	// reused says that the name had an earlier incarnation, which may have ended.
	reused bool

	// children is the number of children that its last evaluation has read. They don't wake it before debounceUntil, in Unix
	// milliseconds. deferred says that one has changed since.
	deferred      bool
	children      int32
	debounceUntil int64

	executor string // as of era; in a later one, a machine that has won against this one
	era      uint64
	topics   []string
	needs    []string // its topics in table.users
	mayNeed  string   // the name of its image volume, which is among needs although most don't exist
	unique   string   // its value in table.holders
	asks     []string // machines about which it needs the voters' answers
	kin      string   // its topic in table.kin
	placed   string
	vacates  string // its machine in table.vacating
	reserved lifecycle.Reservation
	running  map[string]*action
	tries    map[string]*try
	wake     time.Duration        // its last entry in the wakeQueue, or 0
	lostAt   int64                // when the effect of a step was last lost here, in Unix milliseconds
	looked   map[string]time.Time // when periodic steps last ran here
	adopted  map[string]result    // results of acting steps that were checked since the start
	queued   map[string]time.Time
	parent   string          // key of its parent, as in table.children
	again    map[string]bool // steps that must decide once more
	// disclaimed holds the undone steps that were recorded in incarnations without the name.
	disclaimed map[string]disclaimed
	// feedback limits how often later steps make an earlier one run again.
	feedback map[string]lifecycle.Feedback
}

// stillGone reports whether the object is gone, and can't have changed since that was found. Walks over many objects skip
// these without decoding them, since they can far outnumber the others.
func (t *tracked) stillGone() bool { return t.gone && !t.marked && !t.unseen }

// try is the local retry state of a blocked step. The step is retried, with backoff, when something
// that it consults changes.
type try struct {
	count int
	next  time.Time
	woken bool
}

// Live returns the object, or false if it is being deleted: its name is free then.
func (e *table) Live(ref crdt.Ref) (*crdt.Object, bool) {
	o, ok := e.replica.State().Object(ref)
	if !ok || o.Deleted() {
		return nil, false
	}
	return o, true
}

func (e *table) track(ref crdt.Ref) *tracked {
	if t, ok := e.objects[ref]; ok {
		return t
	}
	kind, ok := e.catalog.kindOf(ref.Kind)
	if !ok {
		return nil
	}
	t := &tracked{of: e, ref: ref, kind: e.catalog.shared(ref.Kind, kind)}
	e.objects[ref] = t
	e.ofKind.add(ref.Kind, t)
	return t
}

// placement returns the machine of an object, and its reservation there.
func (e *table) placement(t *tracked) (machine string, r lifecycle.Reservation) {
	if t.life == 0 || t.gone {
		return "", r
	}
	if machine = t.cached().machine; machine != "" && t.kind.Reserve != nil {
		r = t.kind.Reserve(t.snap().Fields)
	}
	return machine, r
}

// mark queues an object for this turn.
func (e *table) mark(ref crdt.Ref) {
	if t := e.track(ref); t != nil {
		e.agenda.add(t)
	}
}

// list returns the live objects of a kind, sorted by key.
func (e *table) list(kind string) []*lifecycle.Object {
	if l := e.lists[kind]; l != nil {
		return l
	}
	list := []*lifecycle.Object{}
	for _, t := range e.tracked(kind) {
		list = append(list, t.snap())
	}
	if !e.catalog.evicts(kind) {
		e.lists[kind] = list
	}
	return list
}

// reserved returns the total reservation on a machine, without that of one object.
func (e *table) reserved(machine string, except crdt.Ref) lifecycle.Reservation {
	sum := e.usage[machine]
	if t := e.objects[except]; t != nil && t.placed == machine {
		sum = sum.Sub(t.reserved)
	}
	return sum
}

func (e *table) goal(t *tracked) string {
	if t.snap().Deleted {
		return lifecycle.Deleted
	}
	if t.kind.Table.HasContainers && podkind.Parked(t.snap()) {
		return api.TargetStopped
	}
	return e.goalOf(t.kind, t.snap().Fields, 0)
}
