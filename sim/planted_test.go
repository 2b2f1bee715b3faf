//go:build planted

package sim

import (
	"context"
	"crypto/ed25519"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// A checker that never fails proves nothing. Each bug below is planted between the core and its
// world, and must be caught within a limited number of short seeds.

// withinSeeds is the number of seeds within which a bug must be caught.
const withinSeeds = 1000

// bug is a bug to plant. plant creates it for one run of one seed.
type bug struct {
	name string
	// caught lists the invariants that may catch the bug.
	caught []int
	plant  func() hooks
}

func TestPlantedBugs(t *testing.T) {
	each(1, uint64(len(bugs)), func(i uint64) { bugs[i-1].hunt(t) })
}

// hunt runs seeds until one catches the bug.
func (b bug) hunt(t *testing.T) {
	begin := time.Now()
	for seed := uint64(1); seed <= withinSeeds; seed++ {
		var v *Violation
		cfg := short(seed)
		if slices.Contains(b.caught, 14) {
			cfg = withVolumes(seed)
		}
		if slices.Contains(b.caught, 15) {
			cfg = withMembers(seed)
		}
		if slices.Contains(b.caught, 17) || slices.Contains(b.caught, 18) {
			cfg = withMaintenance(seed)
		}
		if _, err := run(cfg, b.plant()); !errors.As(err, &v) {
			continue
		}
		if !slices.Contains(b.caught, v.Invariant) {
			t.Errorf("%s: seed %d caught it, but as something else: %v", b.name, seed, v)
		}
		t.Logf("%s: seed %d, after %.1f s: invariant %d: %s", b.name, seed, time.Since(begin).Seconds(), v.Invariant, v.Message)
		return
	}
	t.Errorf("%s: %d seeds did not catch it", b.name, withinSeeds)
}

var bugs = []bug{
	{"a sync is reported and not done", []int{2}, func() hooks {
		return hooks{unsynced: func(m *machine) bool { return m.w.random.disk.Chance(0.2) }, weather: crashing}
	}},
	{"entries of others are acknowledged and dropped", []int{2}, func() hooks {
		return hooks{commit: dropForeign}
	}},
	{"a sequence number is used again", []int{2, 3}, func() hooks {
		return hooks{config: sameActor, weather: restoring}
	}},
	{"a log continues where an older copy of the disk ends", []int{2, 3}, func() hooks {
		return hooks{config: trustDisk, weather: restoring}
	}},
	{"signatures are not checked", []int{2, 3}, func() hooks {
		return hooks{verify: believe, weather: func(w *weather) { w.forge = 2 * time.Second }}
	}},
	{"messages leave before the sync", []int{2}, func() hooks {
		return hooks{early: sendEarly}
	}},
	{"an answer names a machine that was only told", []int{2}, func() hooks {
		return hooks{early: claimHolder}
	}},
	{"silence counts as a vote", []int{6, 7}, func() hooks {
		return hooks{send: voteForTheSilent, weather: splitting}
	}},
	{"a machine admits without its ledger", []int{6}, func() hooks {
		return hooks{config: podLoops(func(s *lifecycle.Step) {
			if s.Name == "admit" {
				decide := s.Decide
				s.Decide = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) { return decide(noLedger{v}, in) }
			}
		}), weather: crowding}
	}},
	{"what was made is not kept over a restart, nor looked for", []int{6, 7, 8}, func() hooks {
		return hooks{commit: forgetLocal("effect/"), unswept: true, weather: crashing}
	}},
	{"a machine is not looked over at the start", []int{6, 7, 8}, func() hooks {
		return hooks{unswept: true, weather: restoring}
	}},
	{"a volume moves while a pod writes", []int{14}, func() hooks {
		return hooks{config: volumeLoops(func(m *machine, s *lifecycle.Step) {
			if s.Name == "vacate" {
				s.Decide = func(lifecycle.View, lifecycle.Inputs) (lifecycle.Outputs, error) {
					m.host.volumes.Sweep(func(string) bool { return false })
					return nil, nil
				}
			}
		})}
	}},
	{"a machine without the data starts empty", []int{14}, func() hooks {
		return hooks{config: holdWith(func(f api.Fields) {
			if f.Has("claim.round") {
				f["next.from"] = `"empty"`
			}
		})}
	}},
	{"a volume fails over without its lease", []int{14}, func() hooks {
		return hooks{weather: splitting, config: holdWith(func(f api.Fields) {
			if f.Has("status.silent") || f.Has("claim.note") {
				delete(f, "spec.onLoss")
				delete(f, "claim.leased")
			}
		})}
	}},
	{"a pod keeps the image that a member has chosen", []int{15}, func() hooks {
		return hooks{config: podLoops(func(s *lifecycle.Step) { s.Portable = s.Outputs })}
	}},
	{"a member gives its pods any address", []int{15}, func() hooks {
		return hooks{config: func(m *machine, c *peer.Config, _ *peer.Recovery) {
			kind := pod.Kind()
			kind.Vet = nil
			plant(m, c, kind)
		}}
	}},
	{"addresses are not drawn at random", []int{8}, func() hooks {
		return hooks{config: podLoops(func(s *lifecycle.Step) {
			if s.Name == "address" {
				s.Decide = func(lifecycle.View, lifecycle.Inputs) (lifecycle.Outputs, error) {
					return lifecycle.Outputs{"status.address": api.Str("fd00::1:1")}, nil
				}
			}
		})}
	}},
	{"a network is never undone", []int{8}, func() hooks {
		return hooks{config: podLoops(func(s *lifecycle.Step) {
			if s.Name == "network" {
				s.Undo = nil
			}
		})}
	}},
	{"containers are said to be stopped and run on", []int{6, 7}, func() hooks {
		return hooks{config: podLoops(func(s *lifecycle.Step) {
			if s.Name == "container" {
				s.Undo = doNothing
			}
		})}
	}},
	{"whoever asks owns the field", []int{5}, func() hooks {
		return hooks{config: ownNothing, weather: func(w *weather) { w.trespass = time.Second }}
	}},
	{"a result that counts is taken for superseded", []int{1, 2, 4}, func() hooks {
		return hooks{config: misjudge, weather: compacting}
	}},
	{"content that counts is dropped from a disk", []int{1, 2, 4}, func() hooks {
		return hooks{commit: dropContent}
	}},
	{"a deletion is covered, and what it ended is not", []int{1, 2, 4}, func() hooks {
		return hooks{commit: endTooEarly, weather: collecting}
	}},
	{"statements don't say what they presume", []int{1, 2, 4}, func() hooks {
		return hooks{send: presumeNothing, weather: collecting}
	}},
	{"a rollout takes more out of service than it may", []int{12}, func() hooks {
		return hooks{config: hasty, weather: func(w *weather) { w.roll = true }}
	}},
	{"a pod that is down gets an unproven revision", []int{20}, func() hooks {
		return hooks{config: decidingBy(asIfByPercentage), weather: trying}
	}},
	{"all pods of a drained machine move at once", []int{17}, func() hooks {
		return hooks{config: allAtOnce}
	}},
	{"the last copy of a shutdown is not sent", []int{18}, func() hooks {
		return hooks{config: volumeLoops(skipLastCopy)}
	}},
	{"the fold depends on the order of arrival", []int{1, 4, 5}, func() hooks {
		return hooks{config: firstComeOwnership, weather: func(w *weather) { w.trespass = time.Second }}
	}},
}

// TestPlantedSeedFromOutside shows that a random source that does not depend on the seed gives
// different traces.
func TestPlantedSeedFromOutside(t *testing.T) {
	outside := uint64(0)
	h := hooks{config: func(_ *machine, c *peer.Config, _ *peer.Recovery) {
		outside++
		c.Seed = outside
	}}
	first, err := run(short(1), h)
	if err != nil {
		t.Fatal(err)
	}
	if again, _ := run(short(1), h); again.TraceHash == first.TraceHash {
		t.Error("the traces are equal")
	}
}

func crashing(w *weather) {
	w.kill, w.power = 3*time.Second, 5*time.Second
	w.edit = 300 * time.Millisecond
}

func restoring(w *weather) {
	w.restore, w.edit = 4*time.Second, 300*time.Millisecond
}

func splitting(w *weather) {
	w.partition, w.edit = 5*time.Second, 500*time.Millisecond
	w.oneWay, w.minority = false, false
	w.pause, w.rot, w.misread, w.equivocate, w.upgrade = 0, 0, 0, 0, 0 // they would only interfere
}

// crowding leaves room for only a few pods on each machine.
func crowding(w *weather) {
	w.tight = true
	w.edit = 300 * time.Millisecond
	w.partition = 5 * time.Second
}

// dropForeign removes other machines' entries from a fifth of the commits.
func dropForeign(m *machine, c crdt.Commit) crdt.Commit {
	if m.w.random.disk.Chance(0.2) {
		c.Batches = slices.DeleteFunc(slices.Clone(c.Batches), func(b crdt.Batch) bool { return b.Actor != c.HighWater.Actor })
	}
	return c
}

// sameActor makes every life of a machine draw the same random numbers.
func sameActor(m *machine, c *peer.Config, r *peer.Recovery) { c.Seed = uint64(m.index) }

// trustDisk makes the machine's witness agree with its disk.
func trustDisk(m *machine, _ *peer.Config, r *peer.Recovery) { r.Witness = m.disk.HighWater() }

func believe(ed25519.PublicKey, []byte, []byte) bool { return true }

func sendEarly(_ *machine, r *peer.Ready) peer.Ready {
	early := peer.Ready{Effects: turn.Effects{Send: r.Send}}
	r.Send = nil
	return early
}

// claimHolder names a connected machine as a holder in each answer.
func claimHolder(m *machine, r *peer.Ready) peer.Ready {
	for i := range r.Answers {
		for _, other := range m.w.machines {
			if other != m && r.Answers[i].Set != "" && m.w.net.twoWay(m, other) {
				r.Answers[i].HeldBy = m.core.NameOf(other.id)
			}
		}
	}
	return peer.Ready{}
}

// voteForTheSilent answers for voters that can't be reached.
func voteForTheSilent(from *machine, e wire.Envelope) []wire.Envelope {
	ask, ok := e.Message.(wire.Ask)
	to := from.w.byID[e.To]
	if ok && to != nil && !from.w.net.twoWay(from, to) {
		from.later(time.Millisecond, func() {
			from.post(peer.Received{From: e.To, Message: wire.Vote{Nonce: ask.Nonce, Machine: ask.Machine, Silent: true, Epoch: ask.Epoch}})
		})
	}
	return []wire.Envelope{e}
}

// podLoops replaces the lifecycle of pods with one that has altered steps.
func podLoops(alter func(*lifecycle.Step)) func(*machine, *peer.Config, *peer.Recovery) {
	return func(m *machine, c *peer.Config, _ *peer.Recovery) {
		kind := pod.Kind()
		for i := range kind.Loops {
			for j := range kind.Loops[i].Steps {
				alter(&kind.Loops[i].Steps[j])
			}
		}
		plant(m, c, kind)
	}
}

// noLedger is a view without the machine's reservations.
type noLedger struct{ lifecycle.View }

func (noLedger) Held(string) lifecycle.Reservation { return lifecycle.Reservation{} }

// Reserved also hides the replicated sum, so that the scheduler does not prevent the bug.
func (noLedger) Reserved(string, api.Key) lifecycle.Reservation { return lifecycle.Reservation{} }

// forgetLocal removes a part of the private key space from commits.
func forgetLocal(prefix string) func(*machine, crdt.Commit) crdt.Commit {
	return func(_ *machine, c crdt.Commit) crdt.Commit {
		c.Local = slices.DeleteFunc(slices.Clone(c.Local), func(w crdt.LocalWrite) bool { return strings.HasPrefix(w.Key, prefix) })
		return c
	}
}

// ownNothing disables the check of owners. It claims that the loop that trespasses in this
// simulation owns the field that it writes.
func ownNothing(_ *machine, c *peer.Config, _ *peer.Recovery) {
	c.Ownership.Field = func(kind, path string) string {
		if path == "spec.labels.tier" {
			return pod.LoopScheduler
		}
		return kinds.Catalog().OwnerOf(kind, path)
	}
}

// firstComeOwnership changes the owner of a field with each query. The changes that this affects
// differ between replicas.
func firstComeOwnership(_ *machine, c *peer.Config, _ *peer.Recovery) {
	asked := 0
	c.Ownership.Field = func(kind, path string) string {
		if path == "spec.labels.tier" {
			if asked++; asked%2 == 1 {
				return pod.LoopScheduler
			}
		}
		return kinds.Catalog().OwnerOf(kind, path)
	}
}

func doNothing(context.Context, lifecycle.Host, lifecycle.Inputs) error { return nil }

// hasty decides about rollouts as if all pods could be out of service.
func hasty(m *machine, c *peer.Config, _ *peer.Recovery) {
	kind := deployment.Kind()
	step := &kind.Loops[0].Steps[0]
	decide := step.Manage
	step.Manage = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
		lie := in
		lie.Fields = in.Fields.Clone()
		lie.Fields["spec.unavailable"] = api.Int(99)
		out, children, err := decide(v, lie)
		m.w.check.rollout(in, children)
		return out, children, err
	}
	plant(m, c, kind)
}

// plant gives a peer another version of a kind.
func plant(m *machine, c *peer.Config, k lifecycle.Kind) {
	compiled, err := registry.Compile(k)
	if err != nil {
		m.w.fail(0, "compile the planted kind: %v", err)
		return
	}
	c.Kinds = maps.Clone(c.Kinds)
	c.Kinds[k.Table.Name] = compiled
}
