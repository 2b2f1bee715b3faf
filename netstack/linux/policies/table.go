package policies

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"sync"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/policy"
)

// TableName is the name of the table, of family inet.
const TableName = "starling-policy"

// Config configures a Table.
type Config struct {
	// Machine is the path of the network namespace to work in; the process's own if empty.
	Machine string
	// Cluster is the cluster's prefix. Required.
	Cluster netip.Prefix
	// Peer lists the ports of machines that pods must not reach, over TCP and UDP.
	Peer []uint16
	// Resolver is the machine's address in the cluster. Limited pods may always send their DNS queries there.
	Resolver netip.Addr
}

// Table is the machine's table of policies. Its methods may be called concurrently.
type Table struct {
	*nft.Mirror
	cfg       Config
	namespace int // belongs to the mirror

	mu   sync.Mutex // guards last; held while the kernel is changed
	last *state     // nil if it is not known
}

// New opens the table. It changes nothing. The caller must call Close, which changes nothing
// either.
func New(cfg Config) (*Table, error) {
	if !cfg.Cluster.IsValid() || !cfg.Cluster.Addr().Is6() {
		return nil, errors.New("configure policies: the cluster's prefix is missing")
	}
	fd, err := linux.OpenNamespace(cfg.Machine)
	if err != nil {
		return nil, fmt.Errorf("open the machine's network: %w", err)
	}
	kernel := nft.Table{Namespace: fd, Family: unix.NFPROTO_INET, Name: TableName}
	return &Table{Mirror: nft.NewMirror(kernel), cfg: cfg, namespace: fd}, nil
}

// Set enforces a plan. It is cheap if the plan has not changed since the last call.
func (t *Table) Set(ctx context.Context, p policy.Plan) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == nil || t.last.text != textOf(p) {
		return t.sync(p)
	}
	if t.last.borders == p.Borders && reflect.DeepEqual(t.last.metadata, p.Metadata) {
		return nil
	}

	next := t.stateOf(p)
	if err := t.Patch(t.last.patched, next.patched); err != nil { // another program has changed the table
		return t.sync(p)
	}
	t.last = next
	return nil
}

// Sync is like Set, but compares with the kernel, and so repairs changes by others.
func (t *Table) Sync(ctx context.Context, p policy.Plan) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sync(p)
}

func (t *Table) sync(p policy.Plan) error {
	t.last = nil
	next := t.stateOf(p)
	err := t.Mirror.Sync(next.text, func(hash string) nft.Content {
		c := compile(t.cfg, p, hash)
		return nft.Content{
			Chains: slices.Concat(c.Chains, next.patched.Chains), Sets: slices.Concat(c.Sets, next.patched.Sets),
			Rules: slices.Concat(c.Rules, next.patched.Rules),
		}
	})
	if err != nil {
		return err
	}

	// The mirror has only counted the elements, and its hash does not cover those that are patched.
	found, err := t.inKernel(next.patched)
	if err != nil {
		return err
	}
	if err := t.Patch(found, next.patched); err != nil {
		return err
	}
	t.last = next
	return nil
}

// inKernel returns a content with the elements that its sets have now.
func (t *Table) inKernel(c nft.Content) (nft.Content, error) {
	c.Sets = slices.Clone(c.Sets)
	for i, s := range c.Sets {
		if s.Dynamic {
			continue
		}

		var found []nftables.SetElement
		if err := t.Elements(s.Name, func(e nft.Element) { found = append(found, nftables.SetElement{Key: e.Key}) }); err != nil {
			return c, err
		}
		c.Sets[i].Elements = found
	}
	return c, nil
}

// state is a plan that is in force.
type state struct {
	text     string
	borders  *policy.Borders
	metadata policy.Metadata
	patched  nft.Content // the content for these two
}

func (t *Table) stateOf(p policy.Plan) *state {
	return &state{text: textOf(p), borders: p.Borders, metadata: p.Metadata, patched: compileBorders(t.cfg, p)}
}

// textOf returns the plan as text, without the content of its patched part, or "" if it needs no table.
func textOf(p policy.Plan) string {
	switch {
	case p.Empty():
		return ""
	case p.Borders != nil:
		return p.String() + "borders\n"
	}
	return p.String()
}
