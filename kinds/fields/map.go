package fields

import (
	"iter"

	"starling.dev/starling/api"
)

// Map is a map among flat fields, such as spec.containers.
type Map[T any] struct {
	flat api.Fields
	at   string
	read func(flat api.Fields, at string) T
}

// Keys returns the keys, sorted. It reads all flat fields.
func (m Map[T]) Keys() []string { return m.flat.Keys(m.at) }

// Len returns the number of entries. It reads all flat fields.
func (m Map[T]) Len() int { return len(m.Keys()) }

// Get returns an entry. Each field of a missing one is absent.
func (m Map[T]) Get(key string) T { return m.read(m.flat, api.Child(m.at, key)) }

// All returns the entries, sorted by key.
func (m Map[T]) All() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, key := range m.Keys() {
			if !yield(key, m.Get(key)) {
				return
			}
		}
	}
}
