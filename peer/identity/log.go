package identity

import (
	"fmt"
	"slices"

	"starling.dev/starling/crdt"
)

// Log is the authorisation log of one cluster: a set of records that contains the parents of each,
// and the verdicts on them. Only one goroutine may use it. Readers get a [Snapshot].
//
// Two logs with the same records agree on everything that a person or a peer can see, in whatever
// order and however often the records arrived. Only [Log.Since] and [Log.Len] depend on this copy's
// own order, for its disk.
type Log struct {
	// Verify checks signatures. A simulation replaces it, before the first snapshot, to check each only once.
	Verify  crdt.Verifier
	genesis Genesis
	id      ClusterID
	nodes   []*node
	index   map[crdt.ID]int
	heads   map[crdt.ID]struct{}
	admits  map[crdt.MachineID][]int // by the admitted key, valid or not
	lock    int                      // the position of the Lock, or noLock
	waiting waiting
	opening bool      // OpenLog is at work. It checks the demotions at its end, since their verdicts can change until then
	view    *Snapshot // nil if the log has grown since the last call of Snapshot
	// verdicts caches results of Permits: why a machine had no authority at a place in this log, or
	// "". It is cleared when the log grows.
	verdicts map[verdictKey]string
}

// node is an attached record. It is immutable.
type node struct {
	rec    Record
	issuer crdt.MachineID
	root   bool // issued by a root key that was not retired
	past   past // all ancestors, without the record itself
	stamp  uint64
	voters crdt.ID // the voter set of a Voters record
}

// NewLog returns the empty log of a cluster.
func NewLog(g Genesis) (*Log, error) {
	if err := g.validate(); err != nil {
		return nil, err
	}
	return &Log{
		Verify:  crdt.VerifyEd25519,
		genesis: g,
		id:      g.ID(),
		index:   map[crdt.ID]int{},
		heads:   map[crdt.ID]struct{}{},
		admits:  map[crdt.MachineID][]int{},
		lock:    noLock,

		verdicts: map[verdictKey]string{},
	}, nil
}

// OpenLog returns the log with the given records, parents before children, as another machine sent
// them. It fails if a record can't be attached.
func OpenLog(g Genesis, records [][]byte) (*Log, error) {
	log, err := NewLog(g)
	if err != nil {
		return nil, err
	}

	log.opening = true
	for i, raw := range records {
		if _, err := log.Add(raw); err != nil {
			return nil, fmt.Errorf("open authorisation log: record %d: %w", i+1, err)
		}
	}
	log.opening = false

	if n := log.Waiting(); n > 0 {
		return nil, fmt.Errorf("open authorisation log: %d records lack their parents", n)
	}
	if err := checkOrder(log); err != nil {
		return nil, fmt.Errorf("open authorisation log: %w", err)
	}
	return log, nil
}

// checkOrder judges again, with all records known, those whose verdict depends on the order of arrival. The sender of a whole
// log chooses that order, and could put a machine's demotion after the records that it rules out.
func checkOrder(l *Log) error {
	for i, nd := range l.nodes {
		if isRivalDemotion(l, i, nd) {
			return fmt.Errorf("%w: record %s", ErrRivalDemotion, nd.rec.id)
		}
		if b, ok := nd.rec.Body.(Lock); ok {
			if err := judgeLock(l, i, nd, b); err != nil {
				return err
			}
		}
	}
	return nil
}

// LoadLog returns the log with the records that this machine stored. Their order only decides
// between two demotions of one machine, so it should be that of [Log.Since]. It does not check
// signatures again: they were checked on arrival, and with ten thousand machines that would add seconds to each start.
func LoadLog(g Genesis, records [][]byte) (*Log, error) {
	log, err := NewLog(g)
	if err != nil {
		return nil, err
	}
	orphans := map[crdt.ID][]Record{} // by missing parent
	waiting := 0
	for i, raw := range records {
		rec, err := ParseRecord(raw)
		if err != nil {
			return nil, fmt.Errorf("load authorisation log: record %d: %w", i+1, err)
		}
		waiting++
		for queue := []Record{rec}; len(queue) > 0; queue = queue[1:] {
			if missing, ok := log.missingParent(queue[0]); !ok {
				orphans[missing] = append(orphans[missing], queue[0])
				continue
			}
			waiting--
			log.load(queue[0])
			queue = append(queue, orphans[queue[0].id]...)
			delete(orphans, queue[0].id)
		}
	}
	if waiting > 0 {
		return nil, fmt.Errorf("load authorisation log: %d records lack their parents", waiting)
	}
	return log, nil
}

// load attaches a checked record whose parents are attached.
func (l *Log) load(rec Record) {
	if _, known := l.index[rec.id]; !known {
		l.append(l.place(rec))
	}
}

// Genesis returns the cluster's first record.
func (l *Log) Genesis() Genesis { return l.genesis }

// Cluster returns the cluster's ID.
func (l *Log) Cluster() ClusterID { return l.id }

// Len returns the number of attached records.
func (l *Log) Len() int { return len(l.nodes) }

// Waiting returns the number of records that wait for their parents.
func (l *Log) Waiting() int { return len(l.waiting.records) }

// Since returns the records attached after the first n, parents before children. After an Add that
// reported growth, a peer persists Since(n), where n is the number of records that it has persisted.
func (l *Log) Since(n int) [][]byte {
	var out [][]byte
	for _, nd := range l.nodes[min(n, len(l.nodes)):] {
		out = append(out, nd.rec.raw)
	}
	return out
}

// Add adds a record from any source, and reports whether the log grew. It returns false and nil for
// a known record, and for one that must wait for its parents. An attached record that is not valid
// stays visible without effect. ErrMalformed, ErrForged and ErrNonMember mean that the sender is faulty.
// ErrRivalLock and ErrRivalDemotion mean that too, or that the sender got the rival first. The two logs then never merge.
func (l *Log) Add(raw []byte) (grew bool, err error) {
	rec, err := ParseRecord(raw)
	if err != nil {
		return false, err
	}
	if _, known := l.index[rec.id]; known {
		return false, nil
	}
	if err := rec.verify(l.Verify, l.id); err != nil {
		return false, err
	}
	return l.AddVerified(rec)
}

// AddVerified is like Add for a record whose signature was verified.
func (l *Log) AddVerified(rec Record) (grew bool, err error) {
	if _, known := l.index[rec.id]; known {
		return false, nil
	}
	if missing, ok := l.missingParent(rec); !ok {
		l.waiting.put(rec, missing)
		return false, nil
	}
	if err := l.attach(rec); err != nil {
		return false, err
	}
	l.attachWaiting(rec.id)
	return true, nil
}

func (l *Log) missingParent(rec Record) (crdt.ID, bool) {
	for _, p := range rec.Parents {
		if _, ok := l.index[p]; !ok {
			return p, false
		}
	}
	return crdt.ID{}, true
}

// attachWaiting attaches the records that waited for a record, and in turn those that waited for
// them. It silently drops a non-member's record, since its sender can't be told any more.
func (l *Log) attachWaiting(arrived crdt.ID) {
	for queue := []crdt.ID{arrived}; len(queue) > 0; queue = queue[1:] {
		for _, rec := range l.waiting.take(queue[0]) {
			if missing, ok := l.missingParent(rec); !ok {
				l.waiting.put(rec, missing)
			} else if l.attach(rec) == nil {
				queue = append(queue, rec.id)
			}
		}
	}
}

// attach attaches a record whose parents are attached, if it is admissible. Except for a second Lock or demotion,
// that depends only on its past, so that all replicas keep the same records.
func (l *Log) attach(rec Record) error {
	nd := l.place(rec)
	byRoot := nd.issuer == l.rootAfter(nd.past) // also a retired one: other logs attached its record before the Lock
	if !byRoot && !l.introduced(nd) {
		return fmt.Errorf("%w: %s record %s by machine %s", ErrNonMember, rec.Kind, rec.id, nd.issuer)
	}
	if a, ok := admission(rec.Body); ok && !byRoot && !l.proven(a, nd.past) {
		return fmt.Errorf("%w: the proof in %s record %s fits no grant that its issuer had seen", ErrForged, rec.Kind, rec.id)
	}
	if b, ok := rec.Body.(Voters); ok && !l.signed(b, nd.past) {
		return fmt.Errorf("%w: a vote in %s record %s is not signed by a machine that its issuer had seen", ErrForged, rec.Kind, rec.id)
	}
	if !l.opening && isRivalDemotion(l, len(l.nodes), nd) {
		return fmt.Errorf("%w: record %s", ErrRivalDemotion, rec.id)
	}
	if b, ok := rec.Body.(Lock); ok {
		if err := l.admitLock(nd, b); err != nil {
			return err
		}
	}
	l.append(nd)
	return nil
}

func (l *Log) append(nd *node) {
	i := len(l.nodes)
	l.nodes = append(l.nodes, nd)
	l.index[nd.rec.id] = i
	for _, p := range nd.rec.Parents {
		delete(l.heads, p)
	}
	l.heads[nd.rec.id] = struct{}{}
	if a, ok := admission(nd.rec.Body); ok {
		subject := IDOf(a.PublicKey)
		l.admits[subject] = append(l.admits[subject], i)
	}
	if nd.rec.Kind == KindLock && l.lock == noLock {
		l.lock, l.nodes = i, retireRoot(l.nodes, nd.past)
	}
	l.view = nil
	clear(l.verdicts)
}

func (l *Log) place(rec Record) *node {
	nd := &node{rec: rec, issuer: rec.IssuerID(), stamp: rec.Stamp}
	var pasts []past
	var points []int
	for _, p := range rec.Parents {
		i := l.index[p]
		pasts = append(pasts, l.nodes[i].past)
		points = append(points, i)
		nd.stamp = max(nd.stamp, l.nodes[i].stamp+1)
	}
	if b, ok := rec.Body.(Voters); ok {
		nd.voters = b.ID()
	}
	nd.past = union(pasts, points)
	nd.root = nd.issuer == l.rootAfter(nd.past) && (l.lock == noLock || nd.past.has(l.lock))
	return nd
}

// introduced reports whether a record in the given record's past admits its issuer, validly or not.
// It keeps non-members from filling the log.
func (l *Log) introduced(nd *node) bool {
	return slices.ContainsFunc(l.admits[nd.issuer], nd.past.has)
}

// proven checks the newcomer's proof against the grant that the admission names.
func (l *Log) proven(a Admit, before past) bool {
	i, ok := l.index[a.Grant]
	if !ok || !before.has(i) {
		return false
	}
	grant, ok := l.nodes[i].rec.Body.(Grant)
	return ok && verifyProof(l.id, grant.TokenKey, a)
}

// Has reports whether a record is attached.
func (l *Log) Has(id crdt.ID) bool {
	_, ok := l.index[id]
	return ok
}
