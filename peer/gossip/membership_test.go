package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

const testDeadline = time.Minute

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

// fast returns a timing for tests on loopback.
func fast() Timing {
	return Timing{
		Probe: 100 * time.Millisecond, ProbeTimeout: 50 * time.Millisecond, Reach: 5 * time.Second, SuspicionMult: 2,
		Gossip: 20 * time.Millisecond, PushPull: time.Second, Stream: 2 * time.Second,
		RejoinMin: 50 * time.Millisecond, RejoinMax: 300 * time.Millisecond,
		AddressRecheck: 100 * time.Millisecond, Broadcast: time.Second, Rekey: 50 * time.Millisecond,
	}
}

func testLog(t testing.TB) *slog.Logger {
	if testing.Verbose() {
		return slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	return slog.New(slog.DiscardHandler)
}

// watcher records the reports of a membership and lets a test wait for them.
type watcher struct {
	mu      sync.Mutex
	changed chan struct{} // closed and replaced at every report
	seen    map[crdt.MachineID][]Member
	rows    []Known
}

func newWatcher() *watcher {
	return &watcher{changed: make(chan struct{}), seen: map[crdt.MachineID][]Member{}}
}

func (w *watcher) update(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *watcher) member(m Member) { w.update(func() { w.seen[m.ID] = append(w.seen[m.ID], m) }) }
func (w *watcher) peers(k []Known) { w.update(func() { w.rows = k }) }

// wait blocks until ok returns true. It holds the lock while it calls ok.
func (w *watcher) wait(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.After(testDeadline)
	for {
		w.mu.Lock()
		done, changed := ok(), w.changed
		w.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			t.Fatalf("waited %s for: %s", testDeadline, what)
		}
	}
}

// node is a membership under test, with the transport that it needs.
type node struct {
	*Membership
	*watcher
	stream *stream
	stop   func()
}

// row returns the row through which other nodes find this one.
func (n *node) row() Known {
	return Known{ID: n.cfg.Self.ID, Name: n.cfg.Self.Name, Addr: n.Addr(), StreamPort: n.cfg.Self.StreamPort}
}

func (n *node) waitAlive(t testing.TB, id crdt.MachineID, want bool) {
	t.Helper()
	n.wait(t, fmt.Sprintf("%s sees %s alive: %v", n.cfg.Self.Name, id, want), func() bool {
		s := n.seen[id]
		return len(s) > 0 && s[len(s)-1].Alive == want
	})
}

// everyone admits the machines that most tests use.
var everyone = admit(1, 2, 3, 4, 5, 6, 7)

func startNode(t testing.TB, i int, change func(*MembershipConfig)) *node {
	return startMachine(t, i, everyone, fastStreams(), nil, change)
}

// startMachine starts both tasks of one machine, connected as in a real peer.
func startMachine(t testing.TB, i int, trust *admitted, streams StreamTiming, filter func(crdt.MachineID) bool, change func(*MembershipConfig)) *node {
	t.Helper()
	n := &node{watcher: newWatcher()}
	n.stream = startStream(t, i, &book{}, trust, func(c *TransportConfig) {
		c.Timing, c.Filter = streams, filter
		// No other machine knows this one's port before its membership has started.
		c.Lookup = func(id crdt.MachineID) []string { return n.StreamAddrs(id) }
		told := c.OnPeer
		c.OnPeer = func(id crdt.MachineID, up bool) { told(id, up); n.Connected(id, up) }
	})
	cfg := MembershipConfig{
		Cluster: "test", Bind: loopback, Timing: fast(),
		Self:     Self{ID: keyID(i), Name: fmt.Sprintf("m%d", i), StreamPort: n.stream.Port()},
		Admitted: trust.has, Removals: func() uint64 { return 0 }, Streams: n.stream, Filter: filter,
		Paths: PathsOf(n.stream.Transport), OnMember: n.member, OnPeers: n.peers, Log: testLog(t),
	}
	if change != nil {
		change(&cfg)
	}
	var err error
	if n.Membership, err = NewMembership(cfg); err != nil {
		t.Fatal(err)
	}
	stop := runTask(t, n.Membership)
	n.stop = func() { stop(); n.stream.stop() }
	return n
}

type task interface {
	Run(context.Context) error
	Ready() <-chan struct{}
}

// runTask runs a task until the test ends or stop is called. It returns once the task is
// ready.
func runTask(t testing.TB, task task) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- task.Run(ctx) }()
	var once sync.Once
	stop = func() {
		once.Do(func() {
			cancel()
			select {
			case err := <-done:
				if err != nil {
					t.Errorf("run %v: %v", task, err)
				}
			case <-time.After(testDeadline):
				t.Errorf("%v did not stop", task)
			}
		})
	}
	t.Cleanup(stop)
	select {
	case <-task.Ready():
	case err := <-done:
		t.Fatalf("run %v: %v", task, err)
	case <-time.After(testDeadline):
		t.Fatalf("%v did not become ready", task)
	}
	return stop
}

func startNodes(t testing.TB, n int, change func(*MembershipConfig)) []*node {
	var nodes []*node
	for i := 1; i <= n; i++ {
		nodes = append(nodes, startNode(t, i, func(c *MembershipConfig) {
			if len(nodes) > 0 {
				c.Known = []Known{nodes[0].row()}
			}
			if change != nil {
				change(c)
			}
		}))
	}
	for _, a := range nodes {
		for _, b := range nodes {
			if a != b {
				a.waitAlive(t, b.cfg.Self.ID, true)
			}
		}
	}
	return nodes
}

func TestMembersSeeEachOther(t *testing.T) {
	nodes := startNodes(t, 3, nil)
	got, ok := nodes[2].Member(keyID(2))
	if !ok {
		t.Fatal("m2 is no member")
	}
	want := Member{
		ID: keyID(2), Name: "m2", Addr: nodes[1].Addr(), StreamPort: nodes[1].stream.Port(),
		Alive: true, Since: got.Since,
	}
	if got != want {
		t.Errorf("m3 sees\n%+v, want\n%+v", got, want)
	}
}

func TestPeerTableIsToldAsItGrows(t *testing.T) {
	nodes := startNodes(t, 3, nil)
	want := []Known{nodes[0].row(), nodes[2].row()}
	slices.SortFunc(want, func(a, b Known) int { return a.ID.Compare(b.ID) })
	nodes[1].wait(t, "both others are in the rows to save", func() bool { return slices.Equal(nodes[1].rows, want) })
}

func TestSilentMachineIsNoticedAndRemembered(t *testing.T) {
	nodes := startNodes(t, 3, nil)
	nodes[2].stop()
	for _, n := range nodes[:2] {
		n.waitAlive(t, keyID(3), false)
		if _, ok := n.table.where(keyID(3)); !ok {
			t.Errorf("%s has forgotten where m3 was", n.cfg.Self.Name)
		}
	}
}

func TestRestartAtNewPortRejoinsFromPeerTable(t *testing.T) {
	nodes := startNodes(t, 3, nil)
	old := nodes[2].Addr()
	known := nodes[2].Known()
	nodes[2].stop()
	// The old port stays in use, so that the kernel assigns another one.
	holder, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(old))
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close()
	// The restart is too quick for the others to notice. memberlist alone would refuse the
	// new address.
	again := startNode(t, 3, func(c *MembershipConfig) { c.Known = known })
	for _, n := range nodes[:2] {
		n.wait(t, "the new address is followed", func() bool {
			s := n.seen[keyID(3)]
			last := s[len(s)-1]
			return last.Alive && last.Addr == again.Addr()
		})
		again.waitAlive(t, n.cfg.Self.ID, true)
	}
}

// stopwatch lets a test wait for time to pass with [watcher.wait].
type stopwatch struct {
	end time.Time
}

func newStopwatch(d time.Duration) stopwatch { return stopwatch{time.Now().Add(d)} }

// over reports whether the time has passed. If not, it wakes the watcher when it has.
func (s stopwatch) over(w *watcher) bool {
	left := time.Until(s.end)
	if left > 0 {
		time.AfterFunc(left, func() { w.update(func() {}) })
	}
	return left <= 0
}

// Probe distinguishes a running peer from a stopped one, whatever membership still
// believes.
func TestProbe(t *testing.T) {
	nodes := startNodes(t, 2, nil)
	other := nodes[1].cfg.Self.ID
	if err := nodes[0].Probe(t.Context(), other); err != nil {
		t.Errorf("a peer that runs: %v", err)
	}
	nodes[1].stop()
	if err := nodes[0].Probe(t.Context(), other); err == nil {
		t.Error("a peer that has ended answers")
	}
}

// A machine that is cut off gets no confirmation of its suspicions, and no answer to its indirect probes. By default,
// memberlist then suspects six times as long and probes eight times as slowly.
func TestACutOffMachineDoesNotWaitForConfirmations(t *testing.T) {
	c := startNode(t, 1, nil).listConfig(nil)
	if c.SuspicionMaxTimeoutMult != 1 {
		t.Errorf("an unconfirmed suspicion lasts %d times as long as a confirmed one", c.SuspicionMaxTimeoutMult)
	}
	if c.AwarenessMaxMultiplier > 2 {
		t.Errorf("unanswered probes make the next ones up to %d times as slow", c.AwarenessMaxMultiplier)
	}
}
