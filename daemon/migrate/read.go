package migrate

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/store"
)

// Keys of the store that both formats have.
const (
	keyGenesis = "daemon/genesis"
	keyHome    = "daemon/home"
	keyTunnels = "daemon/wireguard"
)

// pinnedAuthor created the pods of PinnedDeployments.
const pinnedAuthor = "loop:pinned"

// cluster is the old cluster, as one machine has stored it.
type cluster struct {
	genesis identity.Genesis
	members members
	state   *crdt.State
	sound   bool // the store has lost nothing

	self      *member
	key       ed25519.PrivateKey
	home      homeFacts
	tunnelKey []byte // nil if it has none
}

// homeFacts is the part of the value of keyHome that carries over.
type homeFacts struct {
	Name      string
	Advertise string
	WireGuard bool
}

// readCluster reads the old store through a copy in a scratch directory, because opening a database writes to it.
func readCluster(ctx context.Context, cfg Config, scratch string) (_ *cluster, err error) {
	dir := filepath.Join(scratch, storeDir)
	if err := copyStore(ctx, filepath.Join(cfg.Dir, storeDir), dir); err != nil {
		return nil, fmt.Errorf("copy the store: %w", err)
	}
	s, err := store.Open(store.Config{Dir: dir, Logger: cfg.Logger, MachineID: cfg.MachineID})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()

	c := &cluster{}
	if err := c.readMachine(cfg, s); err != nil {
		return nil, err
	}
	if err := c.fold(s); err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	return c, nil
}

// copyStore copies a store and marks the copy as format 2. The formats differ in the meaning of the values, not in
// how they are stored.
func copyStore(ctx context.Context, from, to string) error {
	if err := copyTree(ctx, from, to); err != nil {
		return err
	}
	path := filepath.Join(to, "FORMAT")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, bytes.Replace(text, []byte(header1), []byte(header2), 1), 0o600)
}

// copyTree copies a directory with its owners, modes, times, links, holes and extended attributes. It syncs nothing.
func copyTree(ctx context.Context, from, to string) error {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	_, err = (&mirror.Target{Dir: to}).Clone(ctx, from)
	return err
}

// readMachine reads the membership, and this machine's keys and settings.
func (c *cluster) readMachine(cfg Config, s *store.Store) error {
	genesis, err := s.Get(keyGenesis)
	if err != nil {
		return err
	}
	if genesis == nil {
		return refuse(cfg.Dir, "it belongs to no cluster; move %s away", filepath.Join(cfg.Dir, storeDir))
	}
	if c.genesis, err = identity.ParseGenesis(genesis); err != nil {
		return err
	}

	home, err := s.Get(keyHome)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(home, &c.home); err != nil {
		return fmt.Errorf("read this machine's record of its cluster: %w", err)
	}
	if c.tunnelKey, err = s.Get(keyTunnels); err != nil {
		return err
	}

	records, err := s.Local(peer.AuthPrefix)
	if err != nil {
		return err
	}
	if c.key, err = identity.LoadKey(filepath.Join(cfg.Dir, machineKey)); err != nil {
		return err
	}
	c.members = readMembers(records)
	c.self = c.members.byID(identity.IDOf(c.publicKey()))
	if c.self == nil {
		return refuse(cfg.Dir, "its cluster does not know the key in %s; restore that file", machineKey)
	}
	return nil
}

func (c *cluster) publicKey() ed25519.PublicKey { return c.key.Public().(ed25519.PublicKey) }

// fold folds the logs of all machines by the rules of the old release.
func (c *cluster) fold(s *store.Store) (err error) {
	c.state, err = crdt.NewState(crdt.Config{
		Level: 1, Owner: fieldOwner, StepOwner: stepOwner, SpecOwner: specOwner, Parent: api.OwnerParent, Permits: c.members.permits,
	})
	if err != nil {
		return err
	}

	machines := map[crdt.ActorID]crdt.MachineID{}
	found, err := s.Recover(func(b crdt.Batch) error {
		if b.Birth != nil {
			machines[b.Actor] = crdt.MachineIDOf(b.Birth.PublicKey)
		}
		ids, hashes := b.Names()
		for i, raw := range b.Changes {
			change, err := crdt.DecodeChange(raw)
			if err != nil {
				continue // a compacted change, or one that the old release ignored too
			}
			change.At = crdt.Place{Machine: machines[b.Actor], Actor: b.Actor, Head: crdt.Head{Seq: b.First + uint64(i), Hash: hashes[i]}}
			c.state.Apply(change, ids[i])
		}
		return nil
	})
	c.sound = found.Sound()
	return err
}

// fieldOwner returns the owner of a field of the spec. The owner of a step decides about the status.
func fieldOwner(_, path string) string {
	if api.Below(path, api.ParentPath) {
		return api.OwnerParent
	}
	return api.People
}

// builtinSteps maps the built-in steps whose results the migration reads to their loops.
var builtinSteps = map[string]string{stepStorage: "volume", stepAddress: "address", stepExternal: "external"}

const (
	stepStorage  = "storage"
	stepAddress  = "address"
	stepExternal = "external"
)

func stepOwner(_, step string) string {
	if loop, _, custom := strings.Cut(step, ":"); custom {
		return loop
	}
	return builtinSteps[step]
}

func specOwner(kind, creator string) string {
	if loop, ok := strings.CutPrefix(creator, api.LoopAuthor); ok && !isMachine(kind) {
		return loop
	}
	return api.People
}

func isMachine(kind string) bool { return kinds.Catalog().Table(kind).IsMachine }
