package identity

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// BeginConfig configures a new cluster.
type BeginConfig struct {
	// Name is the name of the cluster, MachineName that of its first machine. Required.
	Name, MachineName string
	// RootKey signs the first records. Afterwards, keep it in a safe place. MachineKey is the first
	// machine's key. Required.
	RootKey, MachineKey ed25519.PrivateKey
	// Network is how pods get their addresses. Empty means the default.
	Network string
	// Clock is a reading of a hybrid logical clock.
	Clock uint64
}

func (c BeginConfig) validate() error {
	if len(c.RootKey) != ed25519.PrivateKeySize || len(c.MachineKey) != ed25519.PrivateKeySize {
		return errors.New("a root key and a machine key are needed")
	}
	if bytes.Equal(c.RootKey, c.MachineKey) {
		return errors.New("the root key and the machine key must differ")
	}
	if err := CheckName(c.Name); err != nil {
		return fmt.Errorf("name of the cluster: %w", err)
	}
	if err := CheckName(c.MachineName); err != nil {
		return fmt.Errorf("name of the machine: %w", err)
	}
	return nil
}

// Begin creates a cluster of one machine. The returned log holds the genesis, the machine's
// admission by the root, and the first voter set. The
// caller must persist the genesis and [Log.Since](0).
func Begin(c BeginConfig, rnd io.Reader) (*Log, error) {
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("begin a cluster: %w", err)
	}
	g := Genesis{Version: GenesisVersion, Name: c.Name, Network: c.Network}
	if _, err := io.ReadFull(rnd, g.Nonce[:]); err != nil {
		return nil, fmt.Errorf("begin a cluster: read random bytes: %w", err)
	}
	g.Root = publicOf(c.RootKey)
	l, err := NewLog(g)
	if err != nil {
		return nil, fmt.Errorf("begin a cluster: %w", err)
	}
	return l, c.firstRecords(l)
}

func (c BeginConfig) firstRecords(l *Log) error {
	pub := publicOf(c.MachineKey)
	if _, err := l.issue(c.RootKey, c.Clock, Admit{PublicKey: pub, Name: c.MachineName}); err != nil {
		return err
	}
	token := binary.BigEndian.Uint64(l.genesis.Nonce[:]) | 1 // never 0
	return l.ResetVoters(c.MachineKey, c.Clock, token)
}
