package migrate

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/peer/store"
)

// staged returns m1 as a crash between the commit and the swap leaves it.
func staged(t *testing.T) Config {
	t.Helper()
	cfg := thaw(t, "m1")
	if err := stage(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// oldData returns the directory of an old volume.
func oldData(cfg Config) string {
	return must(filepath.Glob(filepath.Join(cfg.Dir, "volumes/kept/*/data")))[0]
}

// refusal returns the error of a migration that must stop no pod and change nothing.
func refusal(t *testing.T, cfg Config) error {
	t.Helper()
	cfg.StopPods = func(context.Context, string) error { return errors.New("the pods were stopped") }

	before := tree(t, cfg.Dir)
	err := Migrate(t.Context(), cfg)
	if err == nil || !maps.Equal(before, tree(t, cfg.Dir)) {
		t.Fatalf("the migration changed the directory, and returned %v", err)
	}
	return err
}

func TestWritesOfTheOldProgramAfterACrashArrive(t *testing.T) {
	cfg := staged(t)
	check(t, os.WriteFile(filepath.Join(oldData(cfg), "later"), nil, 0o600))

	check(t, Finish(cfg.Dir), Migrate(t.Context(), cfg))
	if len(must(filepath.Glob(filepath.Join(cfg.Dir, "volumes/*", dataName, "fs/data/later")))) != 1 {
		t.Error("the volume lacks the later write")
	}
}

func TestOldPeerThatRunsAfterACrashKeepsItsFiles(t *testing.T) {
	cfg := staged(t)
	lock := must(lockStore(cfg.Dir))
	defer lock.Close()

	if err := refusal(t, cfg); !errors.Is(err, store.ErrInUse) {
		t.Error(err)
	}
}

func TestStoreThatTheOldProgramMadeDuringTheSwapIsRefused(t *testing.T) {
	cfg := staged(t)
	path, aside := filepath.Join(cfg.Dir, storeDir), filepath.Join(cfg.Dir, Aside)
	check(t, os.Mkdir(aside, 0o700), os.Rename(path, filepath.Join(aside, storeDir)))
	check(t, os.Mkdir(path, 0o700), os.WriteFile(filepath.Join(path, "FORMAT"), []byte(header1), 0o600))

	if err := refusal(t, cfg); !strings.Contains(err.Error(), "move "+path+" away") {
		t.Fatal(err)
	}

	check(t, os.RemoveAll(path), Migrate(t.Context(), cfg))
	state, _ := stored(t, cfg)
	find(t, state, "pod/keeper")
}
