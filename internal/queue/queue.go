// Package queue orders events by time.
package queue

import "time"

// event is something that happens at a given time.
type event[T any] struct {
	at    time.Duration
	order uint64 // among events at the same time, the one scheduled first comes first
	value T
}

// Queue is a binary heap of events by (at, order).
type Queue[T any] struct {
	heap []event[T]
	last uint64
}

// Add adds an event.
func (q *Queue[T]) Add(at time.Duration, value T) {
	q.last++
	e := event[T]{at, q.last, value}
	q.heap = append(q.heap, event[T]{})
	hole := len(q.heap) - 1
	for hole > 0 {
		parent := (hole - 1) / 2
		if !e.before(&q.heap[parent]) {
			break
		}
		q.heap[hole] = q.heap[parent]
		hole = parent
	}
	q.heap[hole] = e
}

// Len returns the number of events.
func (q *Queue[T]) Len() int { return len(q.heap) }

// First returns the time of the first event. There must be one.
func (q *Queue[T]) First() time.Duration { return q.heap[0].at }

// Next removes and returns the first event, if it is due by end.
func (q *Queue[T]) Next(end time.Duration) (at time.Duration, value T, ok bool) {
	if len(q.heap) == 0 || q.heap[0].at > end {
		return 0, value, false
	}
	first, n := q.heap[0], len(q.heap)-1
	last := q.heap[n]
	q.heap[n] = event[T]{}
	if q.heap = q.heap[:n]; n > 0 {
		q.fill(last)
	}
	return first.at, first.value, true
}

// fill moves the hole at the top down to where the event belongs.
func (q *Queue[T]) fill(e event[T]) {
	hole, n := 0, len(q.heap)
	for {
		child := 2*hole + 1
		if child >= n {
			break
		}
		if child+1 < n && q.heap[child+1].before(&q.heap[child]) {
			child++
		}
		if !q.heap[child].before(&e) {
			break
		}
		q.heap[hole] = q.heap[child]
		hole = child
	}
	q.heap[hole] = e
}

func (e *event[T]) before(o *event[T]) bool {
	return e.at < o.at || e.at == o.at && e.order < o.order
}
