package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/migrate/legacy"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/store"
)

// Release d3bf48a wrote these files on a lab of two machines; see freeze.sh there. Never change them.
const frozen = "../../test/compat/testdata/d3bf48a"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// thaw returns the configuration that migrates a copy of the frozen machine m1 or m2.
func thaw(t *testing.T, machine string) Config {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-C", dir, "-xf", filepath.Join(frozen, machine+".tar.gz")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return Config{
		Dir: dir, MachineID: "lab-mig-" + machine[1:], Joining: machine != "m1", Logger: slog.New(slog.DiscardHandler),
		Now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), StopPods: func(context.Context, string) error { return nil },
	}
}

func migrated(t *testing.T, machine string) Config {
	t.Helper()
	cfg := thaw(t, machine)
	if err := Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// stored verifies and folds the logs of a migrated lead, as a peer does.
func stored(t *testing.T, cfg Config) (*crdt.State, *identity.Log) {
	t.Helper()
	s := must(store.Open(store.Config{Dir: filepath.Join(cfg.Dir, storeDir), Logger: cfg.Logger, MachineID: cfg.MachineID}))
	defer s.Close()

	var records [][]byte
	for _, w := range must(s.Local(peer.AuthPrefix)) {
		records = append(records, w.Value)
	}
	auth := must(identity.OpenLog(must(identity.ParseGenesis(must(s.Get(keyGenesis)))), records))
	lead := auth.Snapshot().Members()[0]

	catalog := kinds.Catalog()
	state := must(crdt.NewState(crdt.Config{
		Level: catalog.Level(), Owner: catalog.OwnerOf, StepOwner: catalog.StepOwner, SpecOwner: catalog.SpecOwner, Parent: api.OwnerParent,
		Permits: auth.Permits,
	}))
	found := must(s.Recover(func(b crdt.Batch) error {
		for _, raw := range b.Changes {
			change := must(crdt.DecodeChange(raw))
			change.At = crdt.Place{Machine: lead.ID, Actor: b.Actor}
			if applied := state.Apply(change, crdt.ChangeID(b.Actor, raw)); applied.Outcome != crdt.Took {
				return errors.New(applied.Reason)
			}
		}
		return b.Verify(crdt.VerifyEd25519, lead.PublicKey)
	}))
	if !found.Sound() {
		t.Fatalf("the new store is not sound: %+v", found)
	}
	return state, auth
}

func find(t *testing.T, state *crdt.State, key string) *crdt.Object {
	t.Helper()
	o, ok := state.Object(crdt.Ref(must(kinds.Catalog().KeyFromString(key))))
	if !ok {
		t.Fatalf("%s is missing", key)
	}
	return o
}

// tree describes every file below a directory, by path.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || path == dir {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		content, _ := os.Readlink(path)
		if info.Mode().IsRegular() {
			content = fmt.Sprintf("%x %s", sha256.Sum256(must(os.ReadFile(path))), info.ModTime())
		}
		files[must(filepath.Rel(dir, path))] = fmt.Sprint(info.Mode(), stat.Uid, stat.Gid, " ", content)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestRevisionsKeepTheirNumbersAuthorsNotesAndTimes(t *testing.T) {
	state, _ := stored(t, migrated(t, "m1"))

	var printed struct {
		Entries []struct {
			Key                                     api.Key
			Rev, ChangeSet, Author, TimeMs, Message string
			Deletes                                 bool
		}
	}
	if err := json.Unmarshal(must(os.ReadFile(frozen+"/history.json")), &printed); err != nil || len(printed.Entries) < 20 {
		t.Fatalf("read %d entries: %v", len(printed.Entries), err)
	}
	for _, e := range printed.Entries {
		o := find(t, state, legacy.Key(e.Key.String()))
		matches := func(r crdt.Rev) bool {
			return r.Author == e.Author && r.Message == e.Message && r.Deletes == e.Deletes && fmt.Sprint(crdt.Millis(r.HLC)) == e.TimeMs &&
				hex.EncodeToString(r.Set[:6]) == e.ChangeSet && (!r.IsRev || fmt.Sprint(r.Number) == e.Rev)
		}
		if !slices.ContainsFunc(o.Revs(), matches) {
			t.Errorf("the history lacks %+v", e)
		}
	}

	for key, want := range map[string]uint64{"pod/web": 2, "deployment/front": 3, "note/first": 2, "machine/m2": 2} {
		if got := find(t, state, key).Number(); got != want {
			t.Errorf("%s has revision %d, want %d", key, got, want)
		}
	}
	web := find(t, state, "pod/web")
	if first := must(web.SpecAt(must(web.ParseRev("1"))...)); first["spec.containers.app.env.GREETING"] != `"one"` {
		t.Errorf("pod/web@1 is %v", first)
	}
	if !find(t, state, "pod/gone").Deleted() {
		t.Error("pod/gone is back")
	}
}

func TestObjectsAreWhatTheirFilesMeanToday(t *testing.T) {
	state, _ := stored(t, migrated(t, "m1"))

	const file = "testdata/today.yaml"
	for _, spec := range must(kinds.Catalog().ParseYAML(file, must(os.ReadFile(file)))) {
		if edits := api.EditsForApply(find(t, state, spec.Key.String()).Values(), spec.Fields); len(edits) > 0 {
			t.Errorf("an apply of %s would change %v", spec.Key, edits)
		}
	}

	labels := api.Fields(find(t, state, "machine/m2").Values()).Map("spec.labels")
	if !maps.Equal(labels, map[string]string{"disk": "ssd", "zone": "b"}) {
		t.Errorf("the labels of m2 are %v", labels)
	}
	canary := find(t, state, "deployment/shop/canary")
	if previous := must(canary.SpecAt(canary.Previous()...)); previous["spec.containers.app.env.GREETING"] != `"old"` {
		t.Errorf("half of the canary's pods run %v", previous)
	}
}

func TestServicesKeepTheirAddresses(t *testing.T) {
	state, _ := stored(t, migrated(t, "m1"))

	printed := string(must(os.ReadFile(frozen + "/services.json")))
	address, _ := find(t, state, "service/front").Register(stepAddress)
	external, _ := find(t, state, "service/shop/canary").Register(stepExternal)
	for _, kept := range []string{address.Outputs["status.address"], strings.Trim(external.Outputs["status.external"], "[]")} {
		if kept == "" || !strings.Contains(printed, kept) {
			t.Errorf("%q is not an address of the old services", kept)
		}
	}
}

func TestVolumesArriveOnTheirMachines(t *testing.T) {
	machines := map[string]Config{"m1": migrated(t, "m1"), "m2": migrated(t, "m2")}
	state, _ := stored(t, machines["m1"])

	homes := map[string]bool{}
	for key, pod := range map[string]string{
		"volume/keeper-data": "pod/keeper", "volume/shop/far-data": "pod/shop/far",
		"volume/shop/db-0-data": "pod/shop/db-*-0", "volume/shop/db-1-data": "pod/shop/db-*-1",
	} {
		o := find(t, state, key)
		v := volume.Read(api.Key(o.Ref()), engine.ShortID(o), o.Values(), nil)
		home := machines[v.Request.Machine].Dir
		homes[home] = true

		// The steps of the volume and of its pod make these calls.
		disk := &volumes.Store{Dir: filepath.Join(home, volumes.Dir)}
		claim := must(disk.Hold(t.Context(), v.Volume, host.Hold{Machine: v.Request.Machine, From: v.Request.From}))
		dir := must(disk.Use(t.Context(), "pod", v.Key, claim.Version(v.ID)))

		note := string(must(os.ReadFile(filepath.Join(dir, "link"))))
		if !must(filepath.Match(pod+"\n", note)) {
			t.Errorf("%s has the data of %s", key, note)
		}
		files := tree(t, dir)
		same := func(old string) bool {
			return maps.Equal(tree(t, old), files) && must(os.Stat(old)).Mode() == must(os.Stat(dir)).Mode()
		}
		if !slices.ContainsFunc(must(filepath.Glob(filepath.Join(home, Aside, "volumes/kept/*/data"))), same) {
			t.Errorf("no old volume has the files of %s: %v", key, files)
		}
	}
	if len(homes) != 2 {
		t.Errorf("the volumes are on %d machines", len(homes))
	}
}

func TestLastWritesOfPodsArrive(t *testing.T) {
	cfg := thaw(t, "m2")
	cfg.StopPods = func(context.Context, string) (err error) {
		for _, dir := range must(filepath.Glob(filepath.Join(cfg.Dir, "volumes/kept/*/data"))) {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, "last"), nil, 0o600))
		}
		return err
	}
	if err := Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(cfg.Dir, "volumes/shop.far-data", dataName, "fs/data/last")); err != nil {
		t.Error(err)
	}
}

func TestOldFilesStayUnchanged(t *testing.T) {
	for _, machine := range []string{"m1", "m2"} {
		cfg := thaw(t, machine)
		before := tree(t, cfg.Dir)
		for range 2 { // the second call has nothing to do
			if err := Migrate(t.Context(), cfg); err != nil {
				t.Fatal(err)
			}
			if after := tree(t, filepath.Join(cfg.Dir, Aside)); !maps.Equal(before, after) {
				t.Errorf("%s had %v\nand keeps %v", machine, before, after)
			}
		}
	}
}

func TestRefusalsChangeNothingAndStopNoPod(t *testing.T) {
	for _, c := range []struct {
		machine string
		prepare func(*Config)
		want    string
	}{
		{"m2", func(cfg *Config) { cfg.Joining = false }, "run `peer up` and `peer invite` on m1"},
		{"m1", func(cfg *Config) { cfg.Joining = true }, "run `peer up` here"},
		{"m1", func(cfg *Config) { cfg.MachineID = "another" }, store.ErrCopied.Error()},
		{"m1", func(cfg *Config) { _ = os.MkdirAll(filepath.Join(cfg.Dir, Aside, storeDir), 0o700) }, "is in the way"},
		{"m1", func(cfg *Config) {
			lock := must(lockStore(cfg.Dir))
			t.Cleanup(func() { lock.Close() })
		}, store.ErrInUse.Error()},
	} {
		cfg := thaw(t, c.machine)
		cfg.StopPods = func(context.Context, string) error { return errors.New("the pods were stopped") }
		c.prepare(&cfg)

		before := tree(t, cfg.Dir)
		if err := Migrate(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
		if !maps.Equal(before, tree(t, cfg.Dir)) {
			t.Errorf("the refusal %q changed the directory", c.want)
		}
	}
}

func TestCrashBeforeTheCommitIsRepeated(t *testing.T) {
	cfg := thaw(t, "m1")
	before := tree(t, cfg.Dir)

	crashed := cfg
	crashed.Dir = t.TempDir()
	cfg.StopPods = func(ctx context.Context, _ string) error { // by now the new store is written
		return errors.Join(copyTree(ctx, cfg.Dir, crashed.Dir), errors.New("crash"))
	}
	if err := Migrate(t.Context(), cfg); err == nil || !maps.Equal(before, tree(t, cfg.Dir)) {
		t.Fatalf("a migration that fails must leave the directory as it was: %v", err)
	}

	if err := Migrate(t.Context(), crashed); err != nil {
		t.Fatal(err)
	}
	checkWhole(t, crashed, before)
}

func TestCrashAfterTheCommitIsContinued(t *testing.T) {
	crash := errors.New("crash")
	for steps, err := 0, crash; err != nil; steps++ {
		cfg := thaw(t, "m1")
		before := tree(t, cfg.Dir)
		if err := stage(t.Context(), cfg); err != nil {
			t.Fatal(err)
		}

		left := steps
		err = swap(cfg.Dir, func(from, to string) error {
			if left == 0 {
				return crash
			}
			left--
			return os.Rename(from, to)
		})
		if err != nil && !errors.Is(err, crash) {
			t.Fatal(err)
		}

		if err := Migrate(t.Context(), cfg); err != nil {
			t.Fatalf("after %d steps: %v", steps, err)
		}
		checkWhole(t, cfg, before)
	}
}

// checkWhole checks that the directory of m1 has its old files aside, and the new ones in their place.
func checkWhole(t *testing.T, cfg Config, old map[string]string) {
	t.Helper()
	if !maps.Equal(old, tree(t, filepath.Join(cfg.Dir, Aside))) {
		t.Error("the old files have changed")
	}

	var names []string
	for _, e := range must(os.ReadDir(cfg.Dir)) {
		names = append(names, e.Name())
	}
	if !slices.Equal(names, []string{Aside, machineKey, "pods", rootKey, storeDir, volumesDir}) {
		t.Errorf("the directory has %q", names)
	}
	if notes := must(filepath.Glob(filepath.Join(cfg.Dir, "volumes/*", dataName, "fs/data/note"))); len(notes) == 0 {
		t.Error("the data of the volumes is missing")
	}
	state, _ := stored(t, cfg)
	find(t, state, "pod/keeper")
}
