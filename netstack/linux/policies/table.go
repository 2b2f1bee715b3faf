package policies

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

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
	cfg Config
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
	return &Table{nft.NewMirror(kernel), cfg}, nil
}

// Set enforces a plan. It is cheap if the plan has not changed since the last call.
func (t *Table) Set(ctx context.Context, p policy.Plan) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return t.Mirror.Set(textOf(p), t.compile(p))
}

// Sync is like Set, but compares with the kernel, and so repairs changes by others.
func (t *Table) Sync(ctx context.Context, p policy.Plan) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return t.Mirror.Sync(textOf(p), t.compile(p))
}

// textOf returns the plan as text, or "" if it needs no table.
func textOf(p policy.Plan) string {
	if p.Empty() {
		return ""
	}
	return p.String()
}

func (t *Table) compile(p policy.Plan) nft.Compile {
	return func(hash string) nft.Content { return compile(t.cfg, p, hash).Content }
}
