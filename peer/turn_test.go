package peer

import (
	"runtime"
	"testing"
)

// TestATurnTakesWhoIsAboutToPost shows that a turn includes the posts of runnable goroutines, which
// would otherwise need another turn with its own sync.
func TestATurnTakesWhoIsAboutToPost(t *testing.T) {
	t.Cleanup(func(before int) func() { return func() { runtime.GOMAXPROCS(before) } }(runtime.GOMAXPROCS(1)))
	const posts = 20
	for range 5 { // now and then, the scheduler resumes a goroutine that yields at once
		s := &session{d: &Driver{events: make(chan any, queueLimit)}}
		for range posts {
			go func() { s.d.events <- query{} }()
		}
		if s.drain(); len(s.queries) == posts {
			return
		}
	}
	t.Fatal("no turn had all posts")
}
