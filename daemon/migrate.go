package daemon

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/migrate"
	"starling.dev/starling/feature/containers/oci"
)

// migrateData migrates a data directory of format 1, and leaves any other as it is. joining says whether the machine is
// about to join a cluster.
func migrateData(ctx context.Context, cfg Config, joining bool) error {
	err := migrate.Migrate(ctx, migrate.Config{
		Dir: cfg.Data, MachineID: cfg.MachineID, Joining: joining, Now: time.Now(), Logger: cfg.Logger.With("part", "migration"),
		StopPods: func(ctx context.Context, scratch string) error { return stopOldPods(ctx, cfg, scratch) },
	})
	return home.StoreError(cfg.home(), err)
}

// stopOldPods stops the containers that the old peer left running, each with its signal and its grace. The startup
// scan removes them later.
func stopOldPods(ctx context.Context, cfg Config, stateDir string) error {
	log := cfg.Logger.With("part", "containers")
	own, err := oci.NewSupervisor(oci.SupervisorConfig{Logger: log, Dir: filepath.Join(cfg.Data, "containerd")})
	if err != nil {
		return err
	}
	socket := cmp.Or(cfg.ContainerdSocket, oci.SystemSocket)
	if own.HasRun() {
		socket = own.Socket()
		if err := own.Start(ctx); err != nil {
			return err
		}
	}

	self, err := os.Executable()
	if err != nil {
		return err
	}
	runtime, err := oci.New(oci.Config{Logger: log, Socket: socket, Namespace: cfg.Namespace, StateDir: stateDir, LoggerPath: self})
	if err != nil {
		return err
	}
	return errors.Join(runtime.Shutdown(ctx), runtime.Close())
}

// refuseOldVolumes returns an error if a directory holds volumes in the layout from before 0.1.0.
func refuseOldVolumes(dir string) error {
	if old, _ := filepath.Glob(filepath.Join(dir, "kept", "*")); len(old) > 0 {
		return api.Errorf(api.DataDirOlder, "%s holds volumes of a build before 0.1.0; move it away, apply the specs again, and copy the files into the new volumes", filepath.Dir(old[0]))
	}
	return nil
}
