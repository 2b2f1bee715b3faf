package home

import (
	"errors"
	"log/slog"
	"path/filepath"
	"syscall"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/store"
)

// Config configures a data directory. The fields are those of daemon.Config.
type Config struct {
	Data      string
	MachineID string
	Logger    *slog.Logger

	// These apply when the machine begins or joins a cluster.
	Name, Cluster, Network string
	WireGuard              *bool
}

// StoreDir returns the directory of the log.
func (c Config) StoreDir() string { return filepath.Join(c.Data, "store") }

func (c Config) storeConfig() store.Config {
	return store.Config{Dir: c.StoreDir(), Logger: c.Logger, MachineID: c.MachineID}
}

// StoreError gives an error of a data directory that can't be opened its code, which leads to a remedy.
func StoreError(cfg Config, err error) error {
	switch {
	case errors.Is(err, store.ErrInUse):
		return api.Errorf(api.DataDirInUse, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrCopied):
		return api.Errorf(api.DataDirCopied, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrFormat):
		return api.Errorf(api.DataDirNewer, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrOlder):
		return api.Errorf(api.DataDirOlder, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrDiskFull):
		return api.Errorf(api.DiskFull, "%s: %w", cfg.Data, err)
	case errors.Is(err, store.ErrDiskFailed), errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return api.Errorf(api.DiskFailed, "%s: %w", cfg.Data, err)
	}
	return err
}
