package syncs

import (
	"context"
	"sync"
)

// KeyedMutex provides one lock per key. The zero value is ready to use.
type KeyedMutex struct {
	mu    sync.Mutex
	locks map[string]*lock
}

// lock exists while a goroutine holds it or waits for it.
type lock struct {
	// held has capacity 1. The goroutine that has put a token into it holds the lock.
	held  chan struct{}
	users int // guarded by Mutex.mu
}

// Lock waits for the key's lock or the end of ctx. The caller must call the returned
// function once, to release the lock.
func (m *KeyedMutex) Lock(ctx context.Context, key string) (unlock func(), err error) {
	l := m.enter(key)
	select {
	case l.held <- struct{}{}:
		return func() { <-l.held; m.leave(key, l) }, nil
	case <-ctx.Done():
		m.leave(key, l)
		return nil, ctx.Err()
	}
}

func (m *KeyedMutex) enter(key string) *lock {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.locks == nil {
		m.locks = map[string]*lock{}
	}
	l := m.locks[key]
	if l == nil {
		l = &lock{held: make(chan struct{}, 1)}
		m.locks[key] = l
	}
	l.users++
	return l
}

func (m *KeyedMutex) leave(key string, l *lock) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l.users--; l.users == 0 {
		delete(m.locks, key)
	}
}
