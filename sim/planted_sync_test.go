//go:build planted

package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/pair"
)

// weakening alters the node of one life of a peer.
type weakening func(*machine, *pair.Node)

func TestPlantedSyncBugs(t *testing.T) {
	for _, b := range []struct {
		name, story string
		caught      int
		plant       weakening
	}{
		{"a disk outside of the set is proven", "the home writes alone, and dies", 19, misreading(func(_ *machine, r *pair.Register) {
			if r.Former.Disk != "" {
				r.Partner, r.InSync = r.Former, true
			}
		})},
		{"an outdated disk is proven", "a graceful disconnect", 19, badImages{status: func(s *pair.Status) {
			if s.Disk == pair.Outdated {
				s.Disk = pair.UpToDate
			}
		}}.plant},
		{"a disk without flushes is proven", "the copy fails to flush", 19, badImages{status: func(s *pair.Status) { s.Flushes = true }}.plant},
		{"a rebooted disk is proven", "both die before the copy flushes", 19, func(m *machine, n *pair.Node) {
			n.Token = func() string { return ownDisk(m).Attachment }
		}},
		{"a restored disk counts", "the home is restored from a backup", 19, misreading(func(_ *machine, r *pair.Register) { r.Home.Stamp = 0 })},
		{"a takeover does not flush", "the home dies before the copy flushes", 19, badImages{skips: pair.Flush}.plant},
		{"a takeover does not disconnect", "a graceful disconnect during a takeover", 19, unguarded(badImages{skips: pair.Disconnect}.plant)},
		{"a drop does not disconnect", "a dropped copy returns, and the home's disk fails", 19, badImages{skips: pair.Disconnect}.plant},
		{"the home resumes without a majority", "the home is cut off during a write", 19, decideAlone},
		{"a partner connects before it is recorded", "the home's disk fails before the copy is confirmed", 19, recordLate()},
		{"the secret stays", "the link breaks as the copy is confirmed", 19, badImages{secret: "old"}.plant},
		{"a vote that timed out has failed", "the link breaks as the copy is confirmed", 19, trustTimeout},
		{"a rebooted home continues alone", "the home's disk fails, and then both die", 19, misreading(func(m *machine, r *pair.Register) {
			if m.powerCuts > 0 {
				r.Partner, r.InSync = pair.Member{}, false
			}
		})},
		{"the UUIDs are not compared", "the home's disk fails, and then both die", 19, hideUUIDs},
		{"a failed home continues", "the home's disk fails, and the copy is restored from a backup", 19,
			misreading(func(_ *machine, r *pair.Register) { r.HomeFailed = false })},
		{"writes resume before the kill", "the home is cut off during a write", 19, unguarded(killLate)},
		{"a swap does not compare", "the home stalls before its swap", 19, swapBlindly},
		{"a request is believed", "a late request reaches the only good disk", 19, misreading(func(m *machine, r *pair.Register) {
			if r.Partner.Machine == m.name {
				*r = pair.Register{Version: 1, Home: r.Home}
			}
		})},
		{"the register expires", "the voters change after the home has written alone", 10, expire},
		{"an empty register is trusted", "the voters change after the home has written alone", 19, trustEmpty},
	} {
		t.Run(b.name, func(t *testing.T) {
			s := newSynced(t, 1)
			s.hooks.node = b.plant
			s.home.rebuild()
			s.spare.rebuild()
			s.runFor(10 * time.Second)
			if v := s.play(b.story); v == nil || v.Invariant != b.caught {
				t.Fatalf("got %v; want invariant %d\n%s", v, b.caught, strings.Join(s.trace.last(), "\n"))
			}
			t.Log(s.violation.Message)
		})
	}
}

func ownDisk(m *machine) pair.Member { return m.host.sync.disk.images[0].State.Member }

// unguarded also takes away the second safeguard: the guard that kills a pod when its lease ends.
func unguarded(plant weakening) weakening {
	return func(m *machine, n *pair.Node) {
		m.w.hooks.unguarded = true
		plant(m, n)
	}
}

// badImages skips a command, misreports the status, or always uses one secret.
type badImages struct {
	pair.Images
	skips  pair.Command
	status func(*pair.Status)
	secret string
}

func (b badImages) plant(_ *machine, n *pair.Node) {
	b.Images = n.Images
	n.Images = b
}

func (b badImages) Image(key api.Key, name string) pair.Image {
	return badImage{b.Images.Image(key, name), b}
}

type badImage struct {
	pair.Image
	bug badImages
}

func (i badImage) Run(c pair.Command) error {
	if c == i.bug.skips {
		return nil
	}
	return i.Image.Run(c)
}

func (i badImage) Connect(l pair.Link) error {
	l.Secret = cmp.Or(i.bug.secret, l.Secret)
	return i.Image.Connect(l)
}

func (i badImage) Status() (pair.Status, error) {
	s, err := i.Image.Status()
	if i.bug.status != nil {
		i.bug.status(&s)
	}
	return s, err
}

func decodeRegister(raw []byte) (r pair.Register) {
	_ = json.Unmarshal(raw, &r)
	return r
}

// misreading makes a node see another register than the voters have. Its swaps compare with the true one.
func misreading(alter func(*machine, *pair.Register)) weakening {
	return func(m *machine, n *pair.Node) {
		swap, truth := n.Swap, map[string][]byte{}
		n.Swap = func(ctx context.Context, id string, old, next []byte) ([]byte, error) {
			if stored, ok := truth[string(old)]; ok {
				old = stored
			}
			stored, err := swap(ctx, id, old, next)
			if err != nil || next != nil {
				return stored, err
			}
			r := decodeRegister(stored)
			alter(m, &r)
			seen, err := json.Marshal(r)
			truth[string(seen)] = stored
			return seen, err
		}
	}
}

// decideAlone asks no voter while the device is frozen.
func decideAlone(m *machine, n *pair.Node) {
	swap, last := n.Swap, []byte(nil)
	n.Swap = func(ctx context.Context, id string, old, next []byte) (_ []byte, err error) {
		switch {
		case !slices.ContainsFunc(m.host.sync.disk.images, func(i *image) bool { return i.Current().Frozen }):
			last, err = swap(ctx, id, old, next)
		case next != nil:
			last = next
		}
		return last, err
	}
}

// recordLate keeps a new partner in the memory of the peers until it is in sync.
func recordLate() weakening {
	var unrecorded []byte
	return func(_ *machine, n *pair.Node) {
		unrecorded = nil
		swap := n.Swap
		n.Swap = func(ctx context.Context, id string, old, next []byte) ([]byte, error) {
			if r := decodeRegister(next); r.Partner.Disk != "" && !r.InSync {
				unrecorded = next
			}
			if unrecorded != nil {
				return unrecorded, nil
			}
			return swap(ctx, id, old, next)
		}
	}
}

// trustTimeout lets the swap time out that puts a partner into the set. The node then needs no vote to drop that partner.
func trustTimeout(_ *machine, n *pair.Node) {
	swap, believed := n.Swap, []byte(nil)
	n.Swap = func(ctx context.Context, id string, old, next []byte) ([]byte, error) {
		if believed != nil && next != nil {
			believed = next
		}
		if believed != nil {
			return believed, nil
		}
		stored, err := swap(ctx, id, old, next)
		if decodeRegister(next).InSync && !decodeRegister(old).InSync {
			believed = old
			return nil, context.DeadlineExceeded
		}
		return stored, err
	}
}

func hideUUIDs(_ *machine, n *pair.Node) {
	call := n.Call
	n.Call = func(ctx context.Context, machine string, r pair.Request) (pair.Reply, error) {
		reply, err := call(ctx, machine, r)
		reply.UUIDs = pair.UUIDs{}
		return reply, err
	}
}

func killLate(m *machine, n *pair.Node) {
	kill, k := n.Kill, m.host.sync.disk
	n.Kill = func(ctx context.Context, id string) error {
		k.spawn(func() {
			k.sleep(time.Second)
			_ = kill(ctx, id)
		})
		return nil
	}
}

func swapBlindly(_ *machine, n *pair.Node) {
	swap := n.Swap
	n.Swap = func(ctx context.Context, id string, _, next []byte) ([]byte, error) {
		present, err := swap(ctx, id, nil, nil)
		if err != nil || next == nil {
			return present, err
		}
		return swap(ctx, id, present, next)
	}
}

// expire loses the register when a fourth voter joins.
func expire(m *machine, n *pair.Node) {
	swap := n.Swap
	n.Swap = func(ctx context.Context, id string, old, next []byte) ([]byte, error) {
		if seats := len(m.core.Voters().Seats); seats > 3 {
			id = fmt.Sprint(id, "/", seats)
		}
		return swap(ctx, id, old, next)
	}
}

// trustEmpty needs a register that has expired.
func trustEmpty(m *machine, n *pair.Node) {
	expire(m, n)
	misreading(func(m *machine, r *pair.Register) {
		if r.Version == 0 {
			r.Term, r.Home = volumeOn(m).Claim.Term, ownDisk(m)
		}
	})(m, n)
}
