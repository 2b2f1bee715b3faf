package sim

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// short returns the configuration that the tests use with many seeds.
func short(seed uint64) Config {
	return Config{Seed: seed, Peers: 3 + int(seed%5), Duration: 30 * time.Second}
}

// workers is the number of seeds that run at the same time.
const workers = 2

// number returns a setting of the test from the environment.
func number(t testing.TB, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		t.Fatalf("%s=%q is no number", name, text)
	}
	return n
}

// sampled returns how many of n seeds or events a test runs: all, or with -short one in a hundred. Call it in the test's own
// file: scripts/test looks for the call to find the tests that it must run in full.
func sampled(n uint64) uint64 {
	if testing.Short() {
		return max(n/100, 1)
	}
	return n
}

// fewSeeds is the number of random seeds that CI runs for each feature.
const fewSeeds = 20

// manySeeds is like sampled, for n random seeds. Only fewSeeds of them run, unless ALL_SEEDS is set, as in `make sim`.
func manySeeds(n uint64) uint64 {
	if os.Getenv("ALL_SEEDS") != "" {
		return n
	}
	return min(sampled(n), fewSeeds)
}

// wantEvents logs how often each event happened. If enough seeds have run, each must have happened.
func wantEvents(t *testing.T, total Figures, enough bool, events ...string) {
	t.Helper()
	for _, what := range events {
		t.Logf("%s: %d times", what, total.Sometimes[what])
		if enough && total.Sometimes[what] == 0 {
			t.Errorf("it never happened: %s", what)
		}
	}
}

// TestShortSeeds runs many short seeds, each twice to compare the traces, and checks that 200 or more
// reach every fault and every recovery path. The environment variables FIRST and SEEDS select the
// seeds.
func TestShortSeeds(t *testing.T) {
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(200))
	begin := time.Now()
	var mu sync.Mutex // guards total
	each(first, n, func(seed uint64) {
		r, err := RunTwice(short(seed))
		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	})
	took := time.Since(begin).Seconds()
	t.Logf("%d seeds from %d on, each twice, in %.1f s: %d events (%.0f/s), %d turns, %d messages, %d entries, %d actions, %d writes",
		n, first, took, total.Events, 2*float64(total.Events)/took, total.Turns, total.Messages, total.Entries, total.Actions, total.Writes)
	for _, what := range sometimesReached {
		if n >= 200 && total.Sometimes[what] == 0 {
			t.Errorf("in %d seeds it never happened: %s", n, what)
		}
	}
}

// each calls do for n seeds from first on, with several workers.
func each(first, n uint64, do func(seed uint64)) {
	next := make(chan uint64) // unbuffered: a free worker takes the next seed
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for seed := range next {
				do(seed)
			}
		})
	}
	for seed := first; seed < first+n; seed++ {
		next <- seed
	}
	close(next)
	wg.Wait()
}

// report fails the test with a violation and the last events before it.
func report(t *testing.T, err error) {
	t.Helper()
	var v *Violation
	if errors.As(err, &v) {
		t.Errorf("%v\n%s", v, strings.Join(v.Trace, "\n"))
	} else if err != nil {
		t.Error(err)
	}
}

// sometimesReached lists what a run of many seeds must reach at least once.
var sometimesReached = []string{
	"a change is acknowledged by a second disk",
	"a checkpoint is refused at the start",
	"a clock jumps",
	"a link works one way",
	"two machines lose their direct link",
	"the machines form a chain",
	"a peer knows no carriers",
	"a connection is carried",
	"a carried connection dies",
	"a direct connection replaces a carried one",
	"a router forgets its mappings",
	"a place fails",
	"a manager has no seat because of its zone",
	"an action is slow",
	"a machine speaks for another",
	"a machine declares valid entries compacted",
	"a member wants to be the only voter",
	"a newcomer to a log gets stubs",
	"content is compacted",
	"content is kept back",
	"content that was kept back is refused",
	"stubs are taken from another",
	"a commit failed",
	"a connection breaks",
	"a container ends by itself",
	"a crash cuts an action off",
	"a crash leaves a person without an answer",
	"a disk dies",
	"a disk is full",
	"a disk is restored from an older copy",
	"a disk is restored while containers run",
	"a disk is wiped",
	"containers that a restored disk forgot are stopped",
	"a link is clogged",
	"a log is folded in another order",
	"a loop trespasses",
	"a machine boots with a wrong date",
	"a machine is removed",
	"a machine joins",
	"a message is replayed",
	"a message of a stranger",
	"a one-way partition",
	"a partition",
	"a peer is killed",
	"a peer starts from a checkpoint",
	"a peer is paused",
	"a log has two histories",
	"a log on a disk is damaged",
	"a read is wrong",
	"a message is malformed",
	"a machine is upgraded",
	"a change of the next level",
	"a minority stays broken",
	"a core is rebuilt",
	"a pod has a host port",
	"a pod runs at the end",
	"a rollback",
	"a silent machine's pod is replaced",
	"an acknowledged change is lost with all its disks",
	"an action fails with its effect",
	"an action fails without effect",
	"an action hangs",
	"an action is cancelled",
	"an action times out",
	"a removed machine is told",
	"a removed machine stays on",
	"an entry is forged",
	"an entry of a removed machine counts for nothing",
	"crash during a sync, written=false",
	"crash during a sync, written=true",
	"entries refused at the door",
	"entries served from disk",
	"everything is at rest",
	"false suspicion",
	"a ballot is exaggerated",
	"a copy of registers is exaggerated",
	"a promise is exaggerated",
	"a sequence number is exaggerated",
	"an acknowledged head is exaggerated",
	"a wanted range is exaggerated",
	"the epoch of the voters is exaggerated",
	"numbers are overreached",
	"the power fails",
	"the quorum is reset",
	"two peers are found equal",
}

// regressions lists seeds that once found a bug, with a description of the bug.
var regressions = []struct {
	cfg Config
	bug string
}{
	{Config{Seed: 2, Peers: 5, Duration: 40 * time.Second}, "an announcement left before the sync and counted as holding the entry"},
	{Config{Seed: 1, Peers: 5, Duration: 40 * time.Second}, "a step without an undo was undone"},
	{Config{Seed: 7, Peers: 5, Duration: 40 * time.Second}, "the route to a deleted pod that had moved stayed"},
	{Config{Seed: 20, Peers: 5, Duration: 40 * time.Second}, "the network was taken from containers that ran, after a partition"},
	{Config{Seed: 33, Peers: 5, Duration: 40 * time.Second}, "the network was taken from containers that ran, after a partition"},
	{Config{Seed: 6, Peers: 5, Duration: 40 * time.Second}, "memory was given away that containers still used, since they had not restarted smaller yet"},
	{Config{Seed: 13, Peers: 5, Duration: 40 * time.Second}, "the network was taken from containers that went on until another machine was ready"},
	{Config{Seed: 1, Peers: 5, Duration: 30 * time.Second}, "a proof of two histories was lost on its way, and two states stayed"},
	{Config{Seed: 118, Peers: 5, Duration: 30 * time.Second}, "a pod ran twice while no machine could take it"},
	{Config{Seed: 265, Peers: 3, Duration: 30 * time.Second}, "what ran was not looked for again when the spec came back to a restored disk"},
	{Config{Seed: 70, Peers: 5, Duration: 30 * time.Second}, "the network was taken from containers whose pod belonged nowhere for a while"},
	{Config{Seed: 927, Peers: 5, Duration: 30 * time.Second}, "an older copy of a disk went on from a checkpoint that was made with more records of authorisation than it held"},
	{Config{Seed: 6409, Peers: 7, Duration: 30 * time.Second}, "a pod ran twice while its machine could not do what comes first"},
	{Config{Seed: 6569, Peers: 7, Duration: 30 * time.Second}, "a pod ran twice while its machine could not do what comes first"},
	{Config{Seed: 3927, Peers: 5, Duration: 30 * time.Second}, "a log was folded again for a difference that was over"},
	{Config{Seed: 3125, Peers: 3, Duration: 30 * time.Second}, "two peers waited forever for what would supersede compacted entries, each for others"},
	{Config{Seed: 2995, Peers: 3, Duration: 30 * time.Second}, "an older copy of a disk took the network from containers that it did not know of, before its machine was looked over"},
	{Config{Seed: 18605, Peers: 3, Duration: 30 * time.Second}, "machines were to agree who could be told of each other only by one that stayed broken"},
	{Config{Seed: 18724, Peers: 7, Duration: 30 * time.Second}, "a machine counted as working that only a broken one knew"},
	{Config{Seed: 60315, Peers: 3, Duration: 30 * time.Second}, "a machine was waited for whose sponsor was removed before anybody else knew of it"},
	{Config{Seed: 8517, Peers: 5, Duration: 30 * time.Second}, "a proof against an actor was kept by half, and convinced nobody who held the same half"},
	{Config{Seed: 6987, Peers: 5, Duration: 30 * time.Second}, "a machine was taken out in the midst of its turn, whose answer told that nobody else knew it"},
	{Config{Seed: 11705, Peers: 3, Duration: 30 * time.Second}, "the machine that began the cluster began it again from the oldest copy of its disk"},
	{Config{Seed: 8323, Peers: 6, Duration: 30 * time.Second}, "an older copy of a disk knew of a promise as it was before an edit, and gave the rest away"},
	{Config{Seed: 11816, Peers: 4, Duration: 30 * time.Second}, "a machine that was admitted after all others were upgraded came with the older program"},
	{Config{Seed: 19977, Peers: 5, Duration: 30 * time.Second}, "a copy of a disk older than all that ran took the network from it, before its machine was looked over"},
	{Config{Seed: 201, Peers: 4, Duration: 30 * time.Second}, "the simulated witness took over the head of an older disk copy, so the next start wrote an entry twice"},
	{Config{Seed: 186, Peers: 4, Duration: 30 * time.Second}, "a damaged log that others sent back was taken for a new log"},
	{Config{Seed: 401, Peers: 4, Duration: 30 * time.Second}, "a machine that ran a pod as well recorded that, and the checker took it for a new start"},
	{Config{Seed: 412, Peers: 5, Duration: 30 * time.Second}, "a machine that had lost its power claimed a container that it had no longer"},
	{Config{Seed: 202508, Peers: 6, Duration: 30 * time.Second}, "a machine that was cut off reset the quorum, and leased pods that ran elsewhere"},
	{Config{Seed: 202937, Peers: 5, Duration: 30 * time.Second}, "a person reset the quorum although other voters still decided"},
	{Config{Seed: 203371, Peers: 4, Duration: 30 * time.Second}, "a person reset the quorum although other voters still decided"},
}

// TestRegressions repeats the seeds that once found a bug.
func TestRegressions(t *testing.T) {
	each(1, sampled(uint64(len(regressions))), func(i uint64) {
		r := regressions[i-1]
		if _, err := runRecorded(r.cfg); err != nil {
			t.Errorf("once: %s", r.bug)
			report(t, err)
		}
	})
}

// TestSameSeedSameTrace checks invariant 13.
func TestSameSeedSameTrace(t *testing.T) {
	hashes := map[string]uint64{}
	for seed := uint64(1); seed <= sampled(8); seed++ {
		r, err := RunTwice(short(seed))
		report(t, err)
		if other, twice := hashes[r.TraceHash]; twice {
			t.Errorf("seeds %d and %d give one trace: it says too little", seed, other)
		}
		hashes[r.TraceHash] = seed
	}
}

// TestListeningChangesNothing shows that printing the trace does not change it.
func TestListeningChangesNothing(t *testing.T) {
	cfg := short(3)
	silent, err := Run(cfg)
	report(t, err)
	var text strings.Builder
	cfg.Trace = &text
	told, err := Run(cfg)
	report(t, err)
	if told.TraceHash != silent.TraceHash || text.Len() == 0 {
		t.Errorf("traces %s and %s, %d bytes of text", silent.TraceHash, told.TraceHash, text.Len())
	}
}

func TestConfigIsChecked(t *testing.T) {
	for _, cfg := range []Config{
		{Peers: 0, Duration: time.Second}, {Peers: MaxPeers + 1, Duration: time.Second},
		{Peers: 3}, {Peers: 3, Duration: MaxDuration + 1},
	} {
		if _, err := Run(cfg); err == nil {
			t.Errorf("%+v was taken", cfg)
		}
	}
}

// Add adds the figures of another seed.
func (f *Figures) Add(o Figures) {
	f.Events += o.Events
	f.Turns += o.Turns
	f.Commits += o.Commits
	f.Messages += o.Messages
	f.Lost += o.Lost
	f.Bytes += o.Bytes
	f.Entries += o.Entries
	f.Objects += o.Objects
	f.Actions += o.Actions
	f.Writes += o.Writes
	for name := range o.Sometimes {
		f.Sometimes[name] += o.Sometimes[name]
	}
}
