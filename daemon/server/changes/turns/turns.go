// Package turns lets the machines write the whole change sets of a project one after the other.
//
// Each voter gives the turn of a project to one writer at a time. A writer asks the voters in the order of their names until it has
// a majority, so two writers meet at some voter, and never wait for each other. Each side names the newest entries of the project's
// order that it has, and the other waits for them. So a writer has the set of the one before.
//
// A turn is no precondition: without a majority, or after a wait, the writer goes on, and a settlement follows if sets overlap.
package turns

import (
	"context"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

const (
	// longestTurn is how long a voter waits for the end of a turn. Its writer may have been paused.
	longestTurn = 5 * time.Second
	// longestWait is how long a writer waits for the turn at one voter that answers.
	longestWait = 30 * time.Second
	// answerTime is how long a voter may take to answer, and an entry to arrive.
	answerTime = 2 * time.Second
)

// Stream is one end of a call of TakeTurn.
type Stream interface {
	Send(*apiv1.Turn) error
	Receive() (*apiv1.Turn, error)
}

// Turns takes turns, and gives those of this machine.
type Turns struct {
	Read sources.Read
	// Turned returns a channel that is closed when the state may have changed.
	Turned func() <-chan struct{}
	// Open calls TakeTurn on another machine. The call ends with the context.
	Open func(ctx context.Context, machine string) (Stream, error)

	mu sync.Mutex // guards taken
	// taken has a channel for each project whose turn is given away. It is closed when the turn ends.
	taken map[string]chan struct{}
}

// Take returns when this machine has the turn of a project, or can't get it. end ends the turn, and does not wait.
func (t *Turns) Take(ctx context.Context, name string) (end func()) {
	self, voters, majority := t.voters(ctx)
	var ends []func()
	for _, voter := range voters {
		if len(ends) == majority {
			break
		}

		take := t.takeAt
		if voter == self {
			take = t.takeHere
		}
		if end, isTaken := take(ctx, voter, name); isTaken {
			ends = append(ends, end)
		}
	}

	return sync.OnceFunc(func() {
		for _, end := range ends {
			go end()
		}
	})
}

// voters returns the voters that are alive, sorted, and the size of a majority of all.
func (t *Turns) voters(ctx context.Context) (self string, alive []string, majority int) {
	_ = t.Read(ctx, func(c *peer.Core) *api.Error { // the write reports the error
		cluster := c.Cluster(nil)
		all := projects.Voters(cluster)
		self, majority = c.Self().Name, len(all)/2+1
		alive = slices.DeleteFunc(all, func(name string) bool { return !cluster.Member(name).Alive })
		return nil
	})
	return self, alive, majority
}

func (t *Turns) takeHere(ctx context.Context, _, name string) (end func(), isTaken bool) {
	ctx, cancel := context.WithTimeout(ctx, longestWait)
	defer cancel()
	return t.give(ctx, name)
}

// give waits until a project's turn is free on this machine, and gives it away.
func (t *Turns) give(ctx context.Context, name string) (end func(), isGiven bool) {
	ended := make(chan struct{})
	for earlier := t.claim(name, ended); earlier != nil; earlier = t.claim(name, ended) {
		if !syncs.Await(ctx, earlier) {
			return nil, false
		}
	}

	free := sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.taken, name)
		close(ended)
	})
	expiry := time.AfterFunc(longestTurn, free)
	return func() {
		expiry.Stop()
		free()
	}, true
}

// claim records a turn, or else returns the channel of the present one.
func (t *Turns) claim(name string, ended chan struct{}) (earlier <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if present, isTaken := t.taken[name]; isTaken {
		return present
	}
	if t.taken == nil {
		t.taken = map[string]chan struct{}{}
	}
	t.taken[name] = ended
	return nil
}

// takeAt takes the turn at another voter. That answers at once, and again when it gives the turn.
func (t *Turns) takeAt(caller context.Context, voter, name string) (end func(), isTaken bool) {
	ctx, hangUp := context.WithCancel(context.WithoutCancel(caller)) // the end of the turn outlasts the caller
	defer context.AfterFunc(caller, hangUp)()
	patience := time.AfterFunc(answerTime, hangUp)

	stream, err := t.Open(ctx, voter)
	if err == nil {
		err = stream.Send(&apiv1.Turn{Project: name})
	}
	if err == nil {
		_, err = stream.Receive()
	}
	var given *apiv1.Turn
	if err == nil {
		patience.Reset(longestWait)
		given, err = stream.Receive()
	}
	if err != nil {
		hangUp()
		return nil, false
	}

	patience.Reset(longestWait)
	t.await(ctx, name, given)
	return func() {
		defer hangUp()
		if stream.Send(t.newest(ctx, name)) == nil {
			_, _ = stream.Receive() // until the voter has ended the call
		}
	}, true
}

// Serve gives the turn of a project to another machine, until that ends it or hangs up.
func (t *Turns) Serve(ctx context.Context, stream Stream) error {
	asked, err := stream.Receive()
	if err == nil {
		err = stream.Send(&apiv1.Turn{})
	}
	if err != nil {
		return err
	}

	end, isGiven := t.give(ctx, asked.GetProject())
	if !isGiven {
		return ctx.Err()
	}
	defer end()

	if err := stream.Send(t.newest(ctx, asked.GetProject())); err != nil {
		return err
	}
	written, err := stream.Receive()
	t.await(ctx, asked.GetProject(), written)
	return err
}

// newest returns the message with the newest entries that this machine has of a project's order.
func (t *Turns) newest(ctx context.Context, name string) *apiv1.Turn {
	turn := &apiv1.Turn{}
	_ = t.Read(ctx, func(c *peer.Core) *api.Error { // without entries, the other side waits for none
		for _, tip := range peer.OrderOf(c, name).Tips() {
			turn.Entries = append(turn.Entries, tip[:])
		}
		return nil
	})
	return turn
}

// await returns when this machine has the entries of a message, or after answerTime.
func (t *Turns) await(ctx context.Context, name string, turn *apiv1.Turn) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	for {
		turned, lacksOne := t.Turned(), false
		_ = t.Read(ctx, func(c *peer.Core) *api.Error { // an error ends the wait
			log := peer.OrderOf(c, name)
			lacksOne = slices.ContainsFunc(turn.GetEntries(), func(id []byte) bool { return len(id) == len(crdt.ID{}) && !log.Has(crdt.ID(id)) })
			return nil
		})
		if !lacksOne || !syncs.Await(ctx, turned) {
			return
		}
	}
}
