package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/voters"
)

// nodeWorld connects the production [pair.Node] of one life of a peer to the simulation.
type nodeWorld struct {
	*syncDisk
	started time.Duration
}

func newNode(k *syncDisk) *pair.Node {
	m, n := k.m, nodeWorld{k, k.m.w.now}
	node := &pair.Node{
		Machine: m.name, Records: k, Images: k, Swap: n.swap, Call: n.call, Kill: n.kill, LeaseEnded: n.leaseEnded, Lock: k.lock,
		Pull: func(ctx context.Context, image string) error {
			_, err := m.host.Images().Ensure(ctx, image)
			return err
		},
		Again: func(_ context.Context, key api.Key, step string) { m.post(engine.Again{Key: key, Step: step}) },
		Sleep: func(ctx context.Context, d time.Duration) bool {
			k.sleep(d)
			return ctx.Err() == nil
		},
		Token: func() string { return fmt.Sprintf("%08x", m.w.pairs.random.Uint32()) },
	}
	if m.w.hooks.node != nil {
		m.w.hooks.node(m, node)
	}
	return node
}

func (n nodeWorld) swap(ctx context.Context, id string, old, next []byte) ([]byte, error) {
	ctx, cancel := n.withTimeout(ctx, voters.LeaseLength/2)
	defer cancel()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	var answer *peer.Answer
	w := n.m.w
	w.people.last++
	w.people.waiting[w.people.last] = asked{n.m, "swap", func(a peer.Answer) {
		answer = &a
		if a.Err == nil {
			w.pairs.check.swapped(n.m, id, a.Value)
		}
	}}
	n.m.post(peer.Swap{Request: w.people.last, Register: id, Old: old, Next: next})
	if w.pairs.loses() {
		w.sometimes("a swap times out, and goes on")
		return nil, context.DeadlineExceeded
	}

	if err := n.await(ctx, func() bool { return answer != nil }); err != nil {
		return nil, err
	}
	if answer.Err != nil {
		return nil, answer.Err
	}
	return answer.Value, nil
}

var errUnreachable = errors.New("it does not answer")

// call sends a request. The receiver does not notice when the caller gives up.
func (n nodeWorld) call(ctx context.Context, name string, r pair.Request) (pair.Reply, error) {
	ctx, cancel := n.withTimeout(ctx, r.Patience())
	defer cancel()
	n.work()
	w, to := n.m.w, n.reach(name)
	if to == nil || w.pairs.loses() {
		return pair.Reply{}, errUnreachable
	}

	var reply pair.Reply
	failure, isOver, isLate, life := errUnreachable, false, w.pairs.loses(), to.life
	other := to.host.sync
	other.disk.spawn(func() {
		if isLate {
			w.sometimes("a request comes late")
			other.disk.sleep(w.pairs.random.About(8 * time.Second))
		}
		reply, failure = other.node.Serve(context.Background(), r)
		w.say("%s serves %s of %s for %s: %v", name, r.Op, r.Volume.Key.Name, r.From, failure)
		other.disk.work()
		isOver = true
	})
	err := n.await(ctx, func() bool { return isLate || ((isOver || to.life != life) && n.reach(name) != nil) })
	if err != nil || !isOver || w.pairs.loses() {
		return pair.Reply{}, errUnreachable
	}
	return reply, failure
}

// reach returns the machine with a name, if its peer takes calls from this one.
func (k *syncDisk) reach(name string) *machine {
	for _, to := range k.m.w.machines {
		if to.name == name && talk(k.m, to) && k.m.w.net.callable(k.m, to) {
			return to
		}
	}
	return nil
}

func (n nodeWorld) kill(_ context.Context, podID string) error {
	n.work()
	if in := n.m.host.pods[podID]; in != nil {
		n.m.w.say("%s kills %s", n.m.name, in.name)
		if in.isFrozen() {
			n.m.w.sometimes("a frozen pod is killed before a demotion")
		}
		n.m.host.kill(in)
	}
	return nil
}

func (n nodeWorld) leaseEnded(ctx context.Context, id string) bool {
	_, err := n.m.host.Await(ctx, id)
	return err != nil && n.m.w.now-n.started > voters.LeaseLength
}
