package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/identity"
	"starling.dev/starling/netstack/site"
	"starling.dev/starling/oci/datadir"
)

// removedError returns the error of a peer whose machine was removed from the cluster.
func removedError(m identity.Machine) error {
	var reason string
	if m.Reason != "" {
		reason = " (" + m.Reason + ")"
	}
	return api.Errorf(api.MachineRemoved, "this machine was removed from the cluster as %q%s; run `peer leave --purge` and join again",
		m.Name, reason)
}

// removal returns the removedError or clonedError in err, if it has one.
func removal(err error) (*api.Error, bool) {
	e, ok := errors.AsType[*api.Error](err)
	return e, ok && (e.Code == api.MachineRemoved || errors.Is(e, ErrCloned))
}

// retireTime bounds how long ending a machine's pods may take. The next start of the peer ends the rest.
const retireTime = 5 * time.Minute

// retired returns the error of a removed peer. If pods of the machine still run, [removal] doesn't recognize
// the error, so that the peer is started again.
func retired(why *api.Error, failed error) error {
	if failed == nil {
		return why
	}
	return fmt.Errorf("%v; but first restart the peer, because some pods on this machine could not be stopped: %w", why, failed)
}

// retire ends the pods of a removed machine, because the cluster no longer uses them. Volumes, images and the
// log stay until `peer leave --purge`. The core must not be running.
func (d *Daemon) retire(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, retireTime)
	defer cancel()
	d.cfg.Logger.Info("this computer is no longer part of the cluster; stopping its pods")
	site.Stop(site.Socket(d.cfg.Socket))
	none := func(string) bool { return false }
	defer d.shares.UnblockAll(none)()
	err := d.runtime.Sweep(ctx, none)
	d.logs.Erase() // they can no longer be read, and no peer would let them expire
	_, failed := d.network.Sweep(ctx, none)
	return errors.Join(err, failed, datadir.Of(d.cfg.Namespace).Remove(), d.shares.Purge())
}

// retireUnopened calls retire for a peer that can't be opened any more.
func (d *Daemon) retireUnopened(ctx context.Context) error {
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
