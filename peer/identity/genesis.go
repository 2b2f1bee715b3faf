package identity

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// GenesisVersion is the version of the genesis format that this program writes.
const GenesisVersion = 1

const maxGenesis = 512

// ClusterID is the SHA-256 of the genesis record.
type ClusterID [32]byte

// String prints the first eight bytes in hex, enough to tell clusters apart by eye.
func (id ClusterID) String() string { return hex.EncodeToString(id[:8]) }

// Prefix returns the part of the ID that a token carries.
func (id ClusterID) Prefix() [16]byte { return [16]byte(id[:16]) }

// policyOpen lets every admitted machine manage the cluster: invite and remove machines, and write the voters. It is
// the only policy.
const policyOpen = 1

// Genesis is the record that begins a cluster. The holder of the root key may do everything. Only the
// root can resolve mutual removals of two machines.
type Genesis struct {
	Version uint8
	Nonce   [16]byte
	Root    ed25519.PublicKey
	Name    string // the cluster's name, for people; a DNS label
	// Network is how pods get their addresses, on all machines. It is empty for the default, and
	// then not encoded.
	Network string
}

// Bytes returns the canonical encoding.
func (g Genesis) Bytes() []byte {
	e := &encoder{}
	e.byte(g.Version)
	e.fixed(g.Nonce[:])
	e.uint(1) // root key
	e.fixed(g.Root)
	e.byte(policyOpen)
	e.text(g.Name)
	if g.Network != "" {
		e.text(g.Network)
	}
	return e.buf
}

// ID returns the hash of the record.
func (g Genesis) ID() ClusterID {
	return sha256.Sum256(append([]byte("starling genesis\x00"), g.Bytes()...))
}

// ParseGenesis decodes and validates a canonical genesis record.
func ParseGenesis(b []byte) (Genesis, error) {
	if len(b) > maxGenesis {
		return Genesis{}, fmt.Errorf("genesis record of %d bytes is over the limit of %d", len(b), maxGenesis)
	}
	d := &decoder{rest: b}
	g := Genesis{Version: d.byte()}
	if d.err == nil && g.Version != GenesisVersion {
		return Genesis{}, fmt.Errorf("genesis record has version %d, this program knows %d; upgrade it", g.Version, GenesisVersion)
	}
	d.fixed(g.Nonce[:])
	if roots := d.count(1); d.err == nil && roots != 1 {
		return Genesis{}, errors.New("genesis record has no root key")
	}
	g.Root = d.key()
	if policy := d.byte(); d.err == nil && policy != policyOpen {
		return Genesis{}, fmt.Errorf("genesis record has an unknown policy %d", policy)
	}
	g.Name = d.text(maxName)
	if d.err == nil && len(d.rest) > 0 {
		if g.Network = d.text(maxName); d.err == nil && g.Network == "" {
			return Genesis{}, errors.New("decode genesis record: it has an empty network field, which must be omitted")
		}
	}
	if err := d.end(); err != nil {
		return Genesis{}, fmt.Errorf("decode genesis record: %w", err)
	}
	return g, g.validate()
}

func (g Genesis) validate() error {
	if g.Network != "" {
		if err := CheckName(g.Network); err != nil {
			return fmt.Errorf("network of the cluster: %w", err)
		}
	}
	return CheckName(g.Name)
}

// isRoot reports whether the ID belongs to the root key.
func (g Genesis) isRoot(id crdt.MachineID) bool { return IDOf(g.Root) == id }

// maxName is the length of a DNS label (RFC 1035, section 2.3.4).
const maxName = 63

// CheckName returns an error unless name is a usable name for a machine or a cluster. It must be a
// DNS label: lower-case letters, digits and inner hyphens.
func CheckName(name string) error {
	if api.CheckName(name) != nil {
		return api.Errorf(api.Invalid, "%q is not a usable name; use 1 to %d of a-z, 0-9 and inner hyphens", name, maxName)
	}
	return nil
}
