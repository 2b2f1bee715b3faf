package home

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/migrate"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/gossip/join"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/store"
	"starling.dev/starling/peer/voters"
)

// Keys in the store's private key space that belong to the daemon.
const (
	keyGenesis    = "daemon/genesis"
	keyHome       = "daemon/home"
	keyTunnels    = "daemon/wireguard"      // the WireGuard device's private key
	keyTunnelPort = "daemon/wireguard-port" // its last port, in two bytes; missing if that was the usual one
)

// Home is an open data directory: the store, the machine's key, and the cluster that it belongs to.
type Home struct {
	cfg   Config
	Store *store.Store // the core may replace it while it runs; see [Home.CurrentStore]
	Key   ed25519.PrivateKey
	facts homeFacts
	Log   *identity.Log // as of when the home was opened
	// waiting is set if the machine was migrated from format 1, and has yet to join its cluster again.
	waiting *migrate.Waiting
}

// homeFacts holds what a machine remembers beside the log.
type homeFacts struct {
	Name      string // as admitted; the log may have a newer one
	Known     []gossip.Known
	Advertise string // this machine's address towards its sponsor
	WireGuard *bool  // the last Config.WireGuard that was set
}

// Open opens the data directory. member is false if it belongs to no cluster yet.
func Open(cfg Config) (h *Home, member bool, err error) {
	if err := store.Probe(cfg.StoreDir()); err != nil { // MkdirAll would only say that the directory exists
		return nil, false, err
	}
	if err := migrate.Finish(cfg.Data); err != nil {
		return nil, false, err
	}
	if err := os.MkdirAll(cfg.Data, 0o700); err != nil {
		return nil, false, fmt.Errorf("create the data directory: %w", err)
	}
	s, err := store.Open(cfg.storeConfig())
	if err != nil {
		return nil, false, err
	}
	h = &Home{cfg: cfg, Store: s}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	if h.Key, err = identity.LoadOrMakeKey(filepath.Join(cfg.Data, "machine.key"), rand.Reader); err != nil {
		return nil, false, err
	}
	genesis, err := s.Get(keyGenesis)
	if err != nil {
		return nil, false, err
	}
	if genesis == nil {
		return h, false, h.resumeMigration()
	}
	return h, true, h.load(genesis)
}

// OpenEmpty opens a data directory that belongs to no cluster.
func OpenEmpty(cfg Config) (*Home, error) {
	h, member, err := Open(cfg)
	if err != nil || !member {
		return h, StoreError(cfg, err)
	}
	defer h.Store.Close()
	name, _ := h.Name()
	return nil, api.Errorf(api.AlreadyExists,
		"%s %w (as machine %q); run `peer leave --purge` first, or name another --data directory",
		cfg.Data, joinedError(h.Log.Cluster().String()), name)
}

// joinedError holds the ID of the cluster that a data directory belongs to.
type joinedError string

func (e joinedError) Error() string { return "belongs to cluster " + string(e) + " already" }

// Cluster returns the ID, for callers outside of the daemon.
func (e joinedError) Cluster() string { return string(e) }

func (h *Home) load(raw []byte) error {
	g, err := identity.ParseGenesis(raw)
	if err != nil {
		return fmt.Errorf("read the cluster's genesis: %w", err)
	}
	facts, err := h.Store.Get(keyHome)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(facts, &h.facts); err != nil {
		return fmt.Errorf("read this machine's record of its cluster: %w", err)
	}
	h.Log, err = h.readLog(g)
	return err
}

// readLog reads the authorisation log from disk.
func (h *Home) readLog(g identity.Genesis) (*identity.Log, error) {
	writes, err := h.Store.Local(peer.AuthPrefix)
	if err != nil {
		return nil, err
	}
	var records [][]byte
	for _, w := range writes {
		records = append(records, w.Value)
	}
	log, err := identity.LoadLog(g, records)
	if err != nil {
		return nil, fmt.Errorf("read the authorisation log: %w", err)
	}
	return log, nil
}

// Found begins a cluster that consists of this machine.
func (h *Home) Found() error {
	if h.waiting != nil {
		return h.waiting.Refusal(h.cfg.Data)
	}

	root, err := identity.LoadOrMakeKey(filepath.Join(h.cfg.Data, "root.key"), rand.Reader)
	if err != nil {
		return err
	}
	network := h.cfg.Network
	if linux.Mode(network) == linux.Routed {
		network = "" // the default
	}
	h.Log, err = identity.Begin(identity.BeginConfig{
		Name: h.cfg.Cluster, Network: network, MachineName: h.cfg.Name, RootKey: root, MachineKey: h.Key, Clock: identity.ClockAt(time.Now()),
	}, rand.Reader)
	if err != nil {
		return err
	}
	h.facts = homeFacts{Name: h.cfg.Name}
	return h.save()
}

// Adopt stores that this machine was admitted to a cluster.
func (h *Home) Adopt(r join.Result) error {
	h.Log = r.Log
	h.facts = homeFacts{Name: h.cfg.Name, Known: r.Known, Advertise: r.LocalAddr.String(), WireGuard: h.cfg.WireGuard}
	return h.save(voters.SaveJoin())
}

// save stores the membership and further writes in one atomic commit.
func (h *Home) save(further ...crdt.LocalWrite) error {
	facts, err := json.Marshal(h.facts)
	if err != nil {
		return fmt.Errorf("write this machine's record of its cluster: %w", err)
	}
	c := crdt.Commit{Local: []crdt.LocalWrite{{Key: keyGenesis, Value: h.Log.Genesis().Bytes()}, {Key: keyHome, Value: facts}}}
	c.Local = append(c.Local, further...)
	for i, r := range h.Log.Since(0) {
		c.Local = append(c.Local, crdt.LocalWrite{Key: peer.AuthKey(i), Value: r})
	}
	return h.Store.Commit(c)
}

// reopen opens the store again if a failed commit broke it. A store that is only out of space can be read, and
// works again once there is room.
func (h *Home) reopen() error {
	if err := store.Probe(h.cfg.StoreDir()); err != nil {
		return err
	}
	if err := h.Store.Ready(); !errors.Is(err, store.ErrBroken) && !errors.Is(err, store.ErrClosed) {
		return nil
	}
	err := h.Store.Close()
	if errors.Is(err, store.ErrDiskFull) || errors.Is(err, store.ErrDiskFailed) {
		return err // it is still open and locked
	}
	if err != nil {
		h.cfg.Logger.Warn("could not close the store cleanly", "error", err)
	}
	s, err := store.Open(h.cfg.storeConfig())
	if err != nil {
		return err
	}
	h.Store = s
	return nil
}

// CurrentStore returns the loop's current store. The loop may reopen the store at any time.
func (h *Home) CurrentStore(ctx context.Context, core *peer.Driver) (s *store.Store, err error) {
	err = core.Query(ctx, func(*peer.Core) { s = h.Store })
	return s, err
}

const tokenUsesFile = "token-uses.json"

// TokenUsesFile returns the path of the file that says when tokens were last used.
func (h *Home) TokenUsesFile() string { return filepath.Join(h.cfg.Data, tokenUsesFile) }
