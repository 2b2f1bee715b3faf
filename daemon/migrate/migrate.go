package migrate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/internal/fsync"
)

// guide is the page that describes the migration.
const guide = "CHANGELOG.md#migrate-from-001"

// Config configures a migration. All fields but MachineID and Joining are required.
type Config struct {
	// Dir is the peer's data directory.
	Dir       string
	MachineID string
	// Joining means that the machine is about to join a cluster. The lead can't, and every other machine must.
	Joining bool
	// StopPods stops the machine's containers, which may write to the volumes. It may use the directory for its files.
	StopPods func(ctx context.Context, scratch string) error
	Now      time.Time
	Logger   *slog.Logger
}

// Migrate migrates the data directory if it has format 1, and otherwise does nothing. It refuses a directory before it
// stops any pod. After a failure or a crash it can be called again.
func Migrate(ctx context.Context, cfg Config) error {
	if err := Finish(cfg.Dir); err != nil || !Is(cfg.Dir) {
		return err
	}

	lock, err := lockStore(cfg.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if !Is(cfg.Dir) {
		return Finish(cfg.Dir) // another process was faster
	}

	if err := stage(ctx, cfg); err != nil {
		return err
	}
	if err := install(cfg.Dir); err != nil {
		return err
	}

	cfg.Logger.Info("migrated the data directory; delete the old data once everything works", "old", filepath.Join(cfg.Dir, Aside))
	return nil
}

// stage builds the new files and commits them. The caller holds the store's lock.
func stage(ctx context.Context, cfg Config) error {
	if err := checkLayout(cfg.Dir); err != nil {
		return err
	}
	if err := discard(cfg.Dir); err != nil {
		return fmt.Errorf("remove an unfinished migration: %w", err)
	}

	partial := filepath.Join(cfg.Dir, partialDir)
	defer os.RemoveAll(partial)

	if err := build(ctx, cfg, partial); err != nil {
		if _, explained := errors.AsType[*api.Error](err); explained {
			return err
		}
		return fmt.Errorf("migrate %s, whose data is unchanged: %w", cfg.Dir, err)
	}
	if err := os.Rename(partial, filepath.Join(cfg.Dir, readyDir)); err != nil {
		return fmt.Errorf("commit the migration: %w", err)
	}
	return fsync.Dir(cfg.Dir)
}

// build writes the files of format 2 into a new directory, durably.
func build(ctx context.Context, cfg Config, dir string) error {
	scratch := filepath.Join(dir, "scratch")
	old, err := readCluster(ctx, cfg, scratch)
	if err != nil {
		return err
	}
	if err := old.checkRole(cfg); err != nil {
		return err
	}
	volumes, err := old.volumes()
	if err != nil {
		return err
	}

	cfg.Logger.Info("migrating the data directory of the preview", "dir", cfg.Dir, "machine", old.self.name)
	if cfg.Joining {
		err = writeJoiner(cfg, old, dir)
	} else {
		err = writeLead(cfg, old, volumes, dir)
	}
	if err != nil {
		return err
	}

	if err := checkSpace(cfg.Dir, old.self.name, volumes); err != nil {
		return err
	}
	if err := cfg.StopPods(ctx, filepath.Join(scratch, "pods")); err != nil {
		return fmt.Errorf("stop the pods: %w", err)
	}
	if err := copyVolumes(ctx, cfg, old.self.name, volumes, dir); err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(scratch), os.Mkdir(filepath.Join(dir, "pods"), 0o755)); err != nil {
		return err
	}
	return mirror.Sync(dir)
}

// checkRole refuses to let the lead join, or another machine begin a second cluster.
func (c *cluster) checkRole(cfg Config) error {
	lead := c.members.lead()
	switch {
	case c.self.removed:
		return refuse(cfg.Dir, "this machine was removed from its cluster; move the directory away, and join as a new machine")
	case c.self == lead && cfg.Joining:
		return refuse(cfg.Dir, "this machine, %s, migrates its cluster; run `peer up` here, and let the other machines join", lead.name)
	case c.self != lead && !cfg.Joining:
		return Waiting{Name: c.self.name, Lead: lead.name}.Refusal(cfg.Dir)
	case !c.sound && !cfg.Joining && len(c.members.current()) > 1:
		return refuse(cfg.Dir, "its log is damaged; run the old program on all machines, which repairs it, and then migrate again")
	case !c.sound:
		cfg.Logger.Warn("the old log is damaged; migrating the readable part")
	}
	return nil
}

// refuse returns the error for a directory that can't be migrated as it is.
func refuse(dir, format string, args ...any) error {
	return api.Errorf(api.DataDirOlder, "%s is from the preview (d3bf48a), and %s", dir, fmt.Sprintf(format, args...))
}
