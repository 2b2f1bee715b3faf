package daemon

import (
	"context"
	"errors"
	"time"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/sites"
)

// retireTime bounds how long ending a machine's pods may take. The next start of the peer ends the rest.
const retireTime = 5 * time.Minute

// retire ends the pods of a removed machine, because the cluster no longer uses them. Volumes, images and the
// log stay until `peer leave --purge`. The core must not be running.
func (d *Daemon) retire(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, retireTime)
	defer cancel()
	d.cfg.Logger.Info("this computer is no longer part of the cluster; stopping its pods")
	sites.Stop(sites.Socket(d.cfg.Socket))
	none := func(string) bool { return false }
	defer d.shares.UnblockAll(none)()
	err := d.runtime.Sweep(ctx, none)
	d.logs.Erase() // they can no longer be read, and no peer would let them expire
	if d.syncStore != nil {
		err = errors.Join(err, d.syncStore.Shutdown(ctx))
	}
	_, failed := d.network.Sweep(ctx, none)
	return errors.Join(err, failed, datadir.Of(d.cfg.Namespace).Remove(), d.shares.Purge())
}

// retireUnopened calls retire for a peer that can't be opened any more.
func (d *Daemon) retireUnopened(ctx context.Context) error {
	if err := removeDevices(ctx, d.cfg); err != nil {
		d.cfg.Logger.Warn("can't remove the devices of synchronous volumes", "error", err)
	}
	if err := d.buildNetwork(ctx); err != nil {
		return err
	}
	if err := d.buildRuntime(ctx); err != nil {
		return errors.Join(err, d.network.Close())
	}
	ctx, cancel := context.WithTimeout(ctx, retireTime)
	defer cancel()
	err := d.startContainerd(ctx)
	if err == nil {
		err = d.retire(ctx)
	}
	return errors.Join(err, d.runtime.Close(), d.network.Close())
}
