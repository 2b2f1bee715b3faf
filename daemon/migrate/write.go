package migrate

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/store"
)

// keyWaiting is the store's key for a [Waiting].
const keyWaiting = "format1/waiting"

// Waiting describes a migrated machine that has yet to join the lead.
type Waiting struct {
	// Name is the machine's name. Its labels and volumes belong to that name.
	Name, Lead string
	WireGuard  bool
}

// ReadWaiting reads the record of a store that belongs to no cluster. It returns nil unless a migration wrote the store.
func ReadWaiting(s *store.Store) (*Waiting, error) {
	raw, err := s.Get(keyWaiting)
	if err != nil || raw == nil {
		return nil, err
	}
	w := &Waiting{}
	if err := json.Unmarshal(raw, w); err != nil {
		return nil, fmt.Errorf("read the record of the migration: %w", err)
	}
	return w, nil
}

// Refusal returns the error for an attempt to start the machine before it has joined.
func (w Waiting) Refusal(dir string) error {
	return refuse(dir, "%[1]s migrates its cluster first. Stop the old peers on all machines, run `peer up` and `peer invite` on %[1]s, "+
		"and then the printed `peer join` here. This machine keeps the name %[2]s, its labels and its volumes", w.Lead, w.Name)
}

// writeJoiner writes the store and the key of a machine that gets the objects from the lead.
func writeJoiner(cfg Config, old *cluster, dir string) error {
	raw, err := json.Marshal(Waiting{Name: old.self.name, Lead: old.members.lead().name, WireGuard: old.home.WireGuard})
	if err != nil {
		return err
	}
	return writeHome(cfg, old, dir, crdt.Commit{Local: []crdt.LocalWrite{{Key: keyWaiting, Value: raw}}})
}

// writeLead writes the store and the keys of a cluster that has one machine and all objects.
func writeLead(cfg Config, old *cluster, volumes []oldVolume, dir string) error {
	auth, err := beginAuthorisation(cfg, old, dir)
	if err != nil {
		return fmt.Errorf("begin the authorisation log: %w", err)
	}
	token := mathrand.Uint64() | 1 // never 0; the first voter takes it from the log
	if err := auth.ResetVoters(old.key, identity.ClockAt(cfg.Now), token); err != nil {
		return err
	}

	log, err := newLog(old, auth)
	if err != nil {
		return err
	}
	c := &converter{cfg: cfg, old: old, log: log, dir: dir, ids: map[string]string{}, samePrefix: auth.Cluster() == old.genesis.ID()}
	if err := c.convert(volumes); err != nil {
		return err
	}

	for _, m := range old.members.current()[1:] {
		cfg.Logger.Warn("a machine counts as removed until it joins again; don't delete its object or its volumes. "+
			"Run `peer invite` here, and the printed `peer join` there", "machine", m.name)
	}

	home, err := json.Marshal(old.home)
	if err != nil {
		return err
	}
	commit := log.commit()
	commit.Local = []crdt.LocalWrite{{Key: keyGenesis, Value: auth.Genesis().Bytes()}, {Key: keyHome, Value: home}}
	for i, record := range auth.Since(0) {
		commit.Local = append(commit.Local, crdt.LocalWrite{Key: peer.AuthKey(i), Value: record})
	}
	return writeHome(cfg, old, dir, commit)
}

// beginAuthorisation returns a log whose only member is this machine, and saves its root key. The founder keeps the
// genesis, and so the cluster's addresses. Another machine can't, since only the root key admits a first member.
func beginAuthorisation(cfg Config, old *cluster, dir string) (*identity.Log, error) {
	if len(old.self.admission.Parents) == 0 {
		if err := copyKey(cfg.Dir, dir, rootKey); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		return identity.OpenLog(old.genesis, [][]byte{old.self.admission.Bytes()})
	}

	cfg.Logger.Warn("the machine that began the cluster has left it, so the cluster gets a new root key and a new IPv6 prefix")
	root, err := identity.LoadOrMakeKey(filepath.Join(dir, rootKey), rand.Reader)
	if err != nil {
		return nil, err
	}
	genesis := old.genesis
	genesis.Root = root.Public().(ed25519.PublicKey)
	log, err := identity.NewLog(genesis)
	if err != nil {
		return nil, err
	}
	admission, err := log.Sign(root, identity.ClockAt(cfg.Now), identity.Admit{PublicKey: old.publicKey(), Name: old.self.name})
	if err != nil {
		return nil, err
	}
	_, err = log.Add(admission.Bytes())
	return log, err
}

// writeHome writes the machine's key, and a new store with one commit.
func writeHome(cfg Config, old *cluster, dir string, c crdt.Commit) error {
	if err := copyKey(cfg.Dir, dir, machineKey); err != nil {
		return err
	}
	if old.tunnelKey != nil {
		c.Local = append(c.Local, crdt.LocalWrite{Key: keyTunnels, Value: old.tunnelKey})
	}

	s, err := store.Open(store.Config{Dir: filepath.Join(dir, storeDir), Logger: cfg.Logger, MachineID: cfg.MachineID})
	if err != nil {
		return err
	}
	return errors.Join(s.Commit(c), s.Close())
}

func copyKey(from, to, name string) error {
	text, err := os.ReadFile(filepath.Join(from, name))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(to, name), text, 0o600)
}
