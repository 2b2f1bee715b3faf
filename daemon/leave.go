package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/feature/volumes/shares"
	"starling.dev/starling/netstack/ipv4/clat"
	"starling.dev/starling/netstack/wireguard"
)

// ErrCloned is in the error of a peer that has stopped because another computer has its machine's key. Starting it again won't help.
var ErrCloned = home.ErrCloned

// CheckClone returns an error with [ErrCloned] if the data directory is marked as that of a clone.
func CheckClone(cfg Config) error {
	return home.CheckClone(cfg.withDefaults().home())
}

// Stop sends SIGTERM to the peer that runs on a data directory, and waits until it has ended. It does nothing unless the process
// that listens on the socket is the one that holds the directory.
func Stop(ctx context.Context, cfg Config) error {
	cfg = cfg.withDefaults()
	EndStuckPeer(ctx, cfg)
	return home.StopHolder(ctx, cfg.home(), cfg.Socket)
}

// HasLeft reports whether a data directory shows that its machine has left its cluster, or was removed. The peer must not be running.
func HasLeft(cfg Config) bool {
	return home.HasLeft(cfg.withDefaults().home())
}

// Purge removes everything that a peer keeps on this machine. The peer must not be running.
func Purge(ctx context.Context, cfg Config) error {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return err
	}
	if _, err := os.Stat(cfg.Data); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	h, member, err := home.Open(cfg.home())
	if err != nil {
		return home.StoreError(cfg.home(), err)
	}
	if err := removeDevices(ctx, cfg); err != nil {
		return errors.Join(err, h.Store.Close())
	}
	if member {
		d := &Daemon{cfg: cfg, home: h, shares: shares.Of(cfg.Namespace)}
		if err := d.purge(ctx); err != nil {
			return errors.Join(err, h.Store.Close())
		}
	}
	if err := errors.Join(h.Store.Close(), volumes.Unmount(filepath.Join(cfg.Data, volumes.Dir))); err != nil {
		return err
	}
	if err := h.Erase(); err != nil {
		return err
	}
	// Directories with other files stay.
	for _, dir := range []string{filepath.Dir(oci.LeaseDir(cfg.Namespace)), filepath.Dir(cfg.Socket)} {
		_ = os.Remove(dir)
	}
	return nil
}

// purge removes the pods' containers and networks.
func (d *Daemon) purge(ctx context.Context) error {
	if err := d.buildNetwork(ctx); err != nil {
		return err
	}
	if err := d.purgeContainers(ctx); err != nil {
		return fmt.Errorf("remove the pods' containers: %w", err)
	}
	if err := d.shares.Purge(); err != nil {
		return fmt.Errorf("unmount the pods' shares: %w", err)
	}
	if err := d.syncPorts.Purge(); err != nil {
		return err
	}
	if err := errors.Join(
		datadir.Of(d.cfg.Namespace).Remove(), d.network.Purge(ctx), clat.Purge(clat.Config{}), wireguard.Purge(),
		network.Purge(d.followerConfig()), d.network.Close(),
	); err != nil {
		return fmt.Errorf("remove the pods' networks: %w", err)
	}
	return nil
}

// purgeContainers removes containers and images, and stops the peer's own containerd. If containerd doesn't
// work, it fails only if pods are left.
func (d *Daemon) purgeContainers(ctx context.Context) error {
	err := d.buildRuntime(ctx)
	if err == nil {
		err = d.startContainerd(ctx)
	}
	if err == nil {
		defer d.shares.UnblockAll(shares.None)()
		err = errors.Join(d.runtime.Purge(ctx), d.runtime.Close())
	}
	if err == nil && d.containerd != nil {
		return d.containerd.Stop(ctx)
	}
	if left, _ := filepath.Glob(filepath.Join(d.cfg.Data, "pods/pods/*")); err != nil && len(left) == 0 {
		d.cfg.Logger.Warn("some images or containers may remain", "error", err)
		return nil
	}
	return err
}
