package home

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/telemetry/history"
	"starling.dev/starling/feature/upgrade"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/vault"
)

// RemovedError returns the error of a peer whose machine was removed from the cluster.
func RemovedError(m identity.Machine) error {
	var reason string
	if m.Reason != "" {
		reason = " (" + m.Reason + ")"
	}
	return api.Errorf(api.MachineRemoved, "this machine was removed from the cluster as %q%s; run `peer leave --purge` and join again",
		m.Name, reason)
}

// Removal returns the RemovedError or clonedError in err, if it has one.
func Removal(err error) (*api.Error, bool) {
	e, ok := errors.AsType[*api.Error](err)
	return e, ok && (e.Code == api.MachineRemoved || errors.Is(e, ErrCloned))
}

// Retired returns the error of a removed peer. If pods of the machine still run, [Removal] doesn't recognize
// the error, so that the peer is started again.
func Retired(why *api.Error, failed error) error {
	if failed == nil {
		return why
	}
	return fmt.Errorf("%v; but first restart the peer, because some pods or volumes on this machine could not be stopped: %w", why, failed)
}

// HasLeft reports whether a data directory shows that its machine has left its cluster, or was removed. The peer must not be running.
func HasLeft(cfg Config) bool {
	if _, err := os.Stat(cfg.StoreDir()); err != nil {
		return false // Open would create it
	}
	h, joined, err := Open(cfg)
	if err != nil {
		return false
	}
	defer h.Store.Close()

	if !joined {
		return false
	}
	self, _ := h.Log.Snapshot().ByID(h.ID())
	return self.Removed
}

// Erase deletes the machine's identity and the other data of its peer. The store must be closed, and the volumes unmounted.
func (h *Home) Erase() error {
	newWitness(witnessDir, h.ID()).forget()
	for _, name := range []string{
		"store", "machine.key", "root.key", "peers.json", "pods", volumes.Dir, "containerd", upgrade.Dir, vault.Dir, cloneMark, history.Dir,
		tokenUsesFile,
	} {
		if err := removeOrEmpty(filepath.Join(h.cfg.Data, name)); err != nil {
			return fmt.Errorf("remove the peer's data: %w", err)
		}
	}

	// Directories with other files, such as release.pub, stay.
	_ = os.Remove(h.cfg.Data)
	_ = os.Remove(witnessDir)
	return nil
}

// removeOrEmpty deletes a file or a directory. Of a mount point, such as a separate disk for volumes, it deletes the content.
func removeOrEmpty(path string) error {
	err := os.RemoveAll(path)
	if left, unread := os.ReadDir(path); errors.Is(err, syscall.EBUSY) && unread == nil && len(left) == 0 {
		return nil
	}
	return err
}
