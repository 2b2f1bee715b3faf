package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/feature/volumes/drbd"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/store"
	"starling.dev/starling/peer/voters"
)

// newSyncStore extends the daemon's store of volumes.
func newSyncStore(d *Daemon) *volumes.SyncStore {
	started := time.Now()
	return volumes.WithSync(d.volumes, volumes.SyncConfig{
		Machine: d.home.SelfKey().Name, Address: netstack.MachineAddress(d.facts.Own),
		Check: func() error {
			if !d.verifier.Snapshot().IsManager(d.home.ID()) {
				return errors.New("only managers keep synchronous volumes, and this machine is a member")
			}
			return checkSync()
		},
		Guard:     func() error { return cmp.Or(checkTunnel(), d.syncPorts.Sync()) },
		IsManager: func(id crdt.MachineID) bool { return d.verifier.Snapshot().IsManager(id) },
		Swap: func(ctx context.Context, id string, old, next []byte) ([]byte, error) {
			ctx, cancel := context.WithTimeout(ctx, voters.LeaseLength/2) // the core may be waiting for a frozen volume
			defer cancel()
			return peer.Swap{Register: id, Old: old, Next: next}.Do(ctx, d.core)
		},
		LeaseEnded: func(ctx context.Context, id string) bool {
			_, err := d.leases.Await(ctx, id)
			return err != nil && ctx.Err() == nil && time.Since(started) > voters.LeaseLength // the last peer's lease may last so long
		},
	})
}

func newSyncPorts(d *Daemon) *drbd.PortTable {
	return &drbd.PortTable{
		Own: netstack.MachineAddress(d.facts.Own), Partners: drbd.Partners,
		IsManager: func(a netip.Addr) bool {
			return slices.ContainsFunc(d.verifier.Snapshot().Managers(), func(m identity.Machine) bool {
				return a == netstack.MachineAddress(netstack.MachinePrefix(d.facts.Cluster, m.ID[:]))
			})
		},
	}
}

// checkSync fails if this machine can't keep synchronous volumes. It ignores the rank.
func checkSync() error {
	if err := drbd.Check(); err != nil {
		return err
	}
	return checkTunnel()
}

func checkTunnel() error {
	if !wireguard.InKernel() {
		return errors.New("the kernel's WireGuard is off or missing: run `peer machine wireguard NAME on`, with a kernel that has it")
	}
	return nil
}

// watchDevices watches the devices of synchronous volumes until stop is called. It is no task, since a task can't end while it waits
// for a frozen one.
func watchDevices(ctx context.Context, s *volumes.SyncStore) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var watcher sync.WaitGroup
	watcher.Go(func() { s.Watch(ctx) })
	return func() {
		cancel()
		watcher.Wait()
	}
}

// removeDevices ends the synchronous volumes of a peer that does not run. A frozen one would keep its pods from ending.
func removeDevices(ctx context.Context, cfg Config) error {
	kill := func(ctx context.Context, podID string) error { return oci.Kill(ctx, cfg.Namespace, podID) }
	s := &volumes.Store{Dir: filepath.Join(cfg.Data, volumes.Dir), Kill: kill}
	return volumes.WithSync(s, volumes.SyncConfig{}).Shutdown(ctx)
}

// EndStuckPeer removes the devices of synchronous volumes if one keeps a killed peer from releasing its data directory and its socket.
func EndStuckPeer(ctx context.Context, cfg Config) {
	cfg = cfg.withDefaults()
	if cfg.validate() == nil && isStuck(cfg) {
		err := removeDevices(ctx, cfg)
		cfg.Logger.Warn("a frozen volume has kept the last peer from ending, so the pods of synchronous volumes were killed", "error", err)
	}
}

// isStuck reports whether the last peer was killed while it waited for a frozen device.
func isStuck(cfg Config) bool {
	pid, _ := store.Holder(cfg.home().StoreDir())
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, pending, _ := strings.Cut(string(status), "ShdPnd:")
	var signals uint64
	_, _ = fmt.Sscanf(pending, "%x", &signals) // a process that has ended has none

	isKilled := signals&(1<<(syscall.SIGKILL-1)) != 0 || strings.Contains(string(status), "(zombie)")
	return isKilled && slices.ContainsFunc(drbd.Dirs(), func(dir string) bool {
		s, err := drbd.Device{Dir: dir}.Status()
		return err == nil && s.Frozen
	})
}
