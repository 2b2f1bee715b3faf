package peer

import (
	"runtime"
	"testing"
	"time"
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
		if s.drain(true); len(s.queries) == posts {
			return
		}
	}
	t.Fatal("no turn had all posts")
}

// TestAWriteLooksFirst shows that Look sees the earlier writes of its own turn but not its own edits, and can withdraw them.
func TestAWriteLooksFirst(t *testing.T) {
	c := newCluster(t, 1)
	n := c.cores[0]
	first, second, withdrawn := pod(t, "first", hello), pod(t, "second", hello), pod(t, "withdrawn", hello)
	exists := func(core *Core, e Edit) bool {
		_, ok := core.Cluster(nil).Object(e.Key)
		return ok
	}

	var sawFirst, sawItself bool
	n.core.Step(c.now, Write{Request: 1, Author: "user:alice", Edits: []Edit{first}})
	n.core.Step(c.now, Write{Request: 2, Author: "user:alice", Edits: []Edit{second}, Look: func(core *Core) bool {
		sawFirst, sawItself = exists(core, first), exists(core, second)
		return true
	}})
	n.core.Step(c.now, Write{Request: 3, Author: "user:alice", Edits: []Edit{withdrawn}, Look: func(*Core) bool { return false }})
	c.run(4 * time.Second)

	if !sawFirst || sawItself {
		t.Errorf("Look saw the earlier write: %v, and its own: %v", sawFirst, sawItself)
	}
	if !exists(n.core, second) || exists(n.core, withdrawn) {
		t.Errorf("the write that went on exists: %v, and the withdrawn one: %v", exists(n.core, second), exists(n.core, withdrawn))
	}
	if len(n.answer) != 3 {
		t.Errorf("three writes got %d answers", len(n.answer))
	}
}
