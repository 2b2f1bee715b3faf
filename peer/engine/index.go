package engine

import (
	"slices"
	"time"

	"starling.dev/starling/internal/queue"
)

// index maps topics to objects.
type index map[string]map[*tracked]struct{}

func (ix index) add(topic string, t *tracked) {
	if topic == "" {
		return
	}
	if ix[topic] == nil {
		ix[topic] = map[*tracked]struct{}{}
	}
	ix[topic][t] = struct{}{}
}

func (ix index) remove(topic string, t *tracked) {
	delete(ix[topic], t)
	if len(ix[topic]) == 0 {
		delete(ix, topic)
	}
}

// sorted returns the objects of a topic, sorted by key.
func (ix index) sorted(topic string) []*tracked {
	list := make([]*tracked, 0, len(ix[topic]))
	for t := range ix[topic] {
		list = append(list, t)
	}
	sortTracked(list)
	return list
}

func sortTracked(list []*tracked) {
	slices.SortFunc(list, func(a, b *tracked) int { return compareRefs(a.ref, b.ref) })
}

// wakeQueue orders the times at which objects must be evaluated. An outdated time only causes a
// needless evaluation.
type wakeQueue struct{ queue.Queue[*tracked] }

// add ignores the zero time.
func (q *wakeQueue) add(at time.Time, t *tracked) {
	if n := time.Duration(at.UnixNano()); !at.IsZero() && n != t.wake { // most evaluations ask for the same time again
		t.wake = n
		q.Add(n, t)
	}
}

func (q *wakeQueue) next() time.Time {
	if q.Len() == 0 {
		return time.Time{}
	}
	return time.Unix(0, int64(q.First())).UTC()
}

// due removes and returns the objects that are due.
func (q *wakeQueue) due(now time.Time) (list []*tracked) {
	for end := time.Duration(now.UnixNano()); q.Len() > 0 && q.First() <= end; {
		_, t, _ := q.Next(end)
		t.wake, list = 0, append(list, t)
	}
	sortTracked(list)
	return list
}
