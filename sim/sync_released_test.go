package sim

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/feature/volumes/pair/pairtest"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/sim/random"
)

// A lab can't run DRBD. So the samples of synchronous volumes come from here: a release's core and its package pair write them on the
// model, when scripts/freeze sets FREEZE.
const releasesDir = "../test/compat/testdata"

// releasedSeed determines the keys of the machines.
const releasedSeed = 1

// releasedCluster holds the disks of three machines that are off.
type releasedCluster struct {
	Now    time.Duration
	Volume api.Key
	// Acked has the last acknowledged write to each block.
	Acked    pairtest.Blocks
	Machines []releasedMachine
}

type releasedMachine struct {
	Boots     uint64
	Batches   [][]byte
	HighWater crdt.HighWater
	// Local includes the voter's registers.
	Local map[string][]byte
	// Record and State are the files record.json and pair.json. A machine without a disk of the pair has neither.
	Record json.RawMessage `json:",omitempty"`
	State  json.RawMessage `json:",omitempty"`
	Image  pairtest.Sample `json:",omitzero"`
}

// Today's code continues from the log, the registers and the records of a release. It needs no person and no full copy, has each
// acknowledged write, and can fail over.
func TestReleasedSyncVolumeOpens(t *testing.T) {
	if release := os.Getenv("FREEZE"); release != "" {
		freezeSync(t, filepath.Join(releasesDir, release, "sync-power-cut.json"), (*machine).cutPower)
		freezeSync(t, filepath.Join(releasesDir, release, "sync-shutdown.json"), func(m *machine) { shutdown{m, func() {}}.begin() })
	}

	files, err := filepath.Glob(releasesDir + "/*/sync-*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no release has a synchronous volume (%v)", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file))+"/"+filepath.Base(file), func(t *testing.T) {
			s := bootReleased(t, file)
			first := s.awaitSync()
			first.cutPower()
			s.until(pairsTick, func() bool { return s.writes() && s.hosts()[0] != first })
			first.start()
			s.awaitSync()

			if full := s.figures.Sometimes["a copy gets all blocks"]; full > 0 {
				t.Errorf("the disks needed %d full copies; want none", full)
			}
		})
	}
}

// freezeSync lets a volume fail over once, switches all machines off, and writes their disks to a file.
func freezeSync(t *testing.T, file string, switchOff func(*machine)) {
	s := newSynced(t, releasedSeed)
	s.home.cutPower()
	s.runFor(time.Minute)
	s.home.start()
	s.wantHome(s.spare)

	c := releasedCluster{Volume: s.volume().Key}
	for _, m := range s.machines {
		switchOff(m)
	}
	s.until(time.Second, func() bool { return len(s.running()) == 0 })

	c.Now, c.Acked = s.now, s.on(s.home).history.acked
	for _, m := range s.machines {
		c.Machines = append(c.Machines, freezeMachine(t, m))
	}
	mustSucceed(t, os.WriteFile(file, append(encodeJSON(t, c), '\n'), 0o644))
}

func freezeMachine(t *testing.T, m *machine) releasedMachine {
	frozen := releasedMachine{Boots: m.powerCuts, Local: m.disk.Local(), HighWater: m.disk.HighWater()}
	_, err := m.disk.Batches(func(b crdt.Batch) error {
		frozen.Batches = append(frozen.Batches, b.Encode())
		return nil
	})
	mustSucceed(t, err)

	for _, i := range m.host.sync.disk.images {
		frozen.Record = encodeJSON(t, i.disk.record(i.key))
		frozen.State = encodeJSON(t, i.State)
		frozen.Image = i.Sample()
	}
	return frozen
}

func bootReleased(t *testing.T, file string) synced {
	raw, err := os.ReadFile(file)
	mustSucceed(t, err)
	c := decodeWhole[releasedCluster](t, raw)

	w, err := newWorld(Config{Seed: releasedSeed, Peers: len(c.Machines), Duration: time.Minute, Calm: true, Sync: true}, hooks{})
	mustSucceed(t, err)
	t.Cleanup(w.pairs.close)
	w.random.boot = random.New(releasedSeed, "boots after the release") // the release's own would repeat its actors
	w.runFor(c.Now + time.Minute)

	writes := &history{acked: c.Acked}
	w.pairs.check.writes = slices.Max(c.Acked[:]) + 1 // one more may have begun
	for n, m := range w.machines {
		c.Machines[n].restoreLog(t, m)
		c.Machines[n].restoreVolume(t, m, c.Volume, writes)
	}
	for _, m := range w.machines {
		m.start()
	}
	return synced{scenario: scenario{World: w, t: t}}
}

func (r releasedMachine) restoreLog(t *testing.T, m *machine) {
	commit := crdt.Commit{HighWater: r.HighWater}
	for _, raw := range r.Batches {
		b, err := crdt.DecodeBatch(raw)
		mustSucceed(t, err)
		commit.Batches = append(commit.Batches, b)
	}
	for _, key := range slices.Sorted(maps.Keys(r.Local)) {
		commit.Local = append(commit.Local, crdt.LocalWrite{Key: key, Value: r.Local[key]})
	}

	m.powerCuts = r.Boots
	m.disk.Wipe()
	mustSucceed(t, m.disk.Commit(commit))
	m.w.check.survived(m, commit)
}

func (r releasedMachine) restoreVolume(t *testing.T, m *machine, key api.Key, writes *history) {
	if r.Record == nil {
		return
	}
	rec := m.host.sync.disk.record(key)
	*rec = decodeWhole[record.Record](t, r.Record)

	i := m.host.sync.disk.image(key, rec.Data[0].Name)
	i.Restore(r.Image)
	i.State = decodeWhole[pair.State](t, r.State)
	i.history = writes
}

func encodeJSON(t *testing.T, value any) []byte {
	raw, err := json.MarshalIndent(value, "", "\t")
	mustSucceed(t, err)
	return raw
}

// decodeWhole fails if today's type has no place for a stored field.
func decodeWhole[T any](t *testing.T, raw []byte) (value T) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields()
	mustSucceed(t, decoder.Decode(&value))
	return value
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
