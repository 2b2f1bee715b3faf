package hostports

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/nft"
)

// TableName is the name of the table, of family inet, and of its gates.
const TableName = "starling-ports"

// Config configures a Table.
type Config struct {
	// Machine is the path of the network namespace to work in; the process's own if empty.
	Machine string
	// Cluster is the cluster's prefix. Its addresses have no host ports. Required.
	Cluster netip.Prefix
	// Source is the machine's address in the cluster. It answers pods that connect to themselves.
	// Required.
	Source netip.Addr
}

// Table is the machine's table of host ports. Its methods may be called concurrently.
type Table struct {
	*nft.Mirror
	// PodOf returns the pod that has the cgroup with a path, as in pod/web, or "". It may be set before the table is used.
	PodOf func(cgroup string) string

	cfg   Config
	gates []gate
	local loopback

	mu   sync.Mutex         // guards the fields below; held while the kernel is changed
	last netstack.Entrances // the content with which the kernel's UDP flows agree
	// swept is the number of the Mirror's writes at that time.
	swept   int64
	applied bool // the latest change has succeeded
}

// New opens the table. It changes nothing. The caller must call Close, which changes nothing
// either.
func New(cfg Config) (*Table, error) {
	if !cfg.Cluster.IsValid() || !cfg.Cluster.Addr().Is6() || !cfg.Source.Is6() {
		return nil, errors.New("configure host ports: the cluster's prefix or the machine's address is missing")
	}
	fd, err := linux.OpenNamespace(cfg.Machine)
	if err != nil {
		return nil, fmt.Errorf("open the machine's network: %w", err)
	}
	kernel := nft.Table{Namespace: fd, Family: unix.NFPROTO_INET, Name: TableName}
	local := map[localPort]io.Closer{}
	return &Table{Mirror: nft.NewMirror(kernel), cfg: cfg, gates: newGates(fd, cfg.Cluster), local: loopback{fd: fd, open: local}}, nil
}

// Purge removes the table and its gates.
func (t *Table) Purge() error {
	err := t.Mirror.Purge()
	for _, g := range t.gates {
		err = errors.Join(err, g.Purge())
	}
	return err
}

// Close closes the namespace. The table stays, but the loopback addresses don't answer any more.
func (t *Table) Close() error { return errors.Join(t.local.set(nil), t.Mirror.Close()) }

// Set forwards exactly these ports. It is cheap if nothing has changed since the last call.
func (t *Table) Set(e netstack.Entrances) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.applied && slices.Equal(e.Ports, t.last.Ports) && slices.Equal(e.Fronts, t.last.Fronts) {
		return t.local.set(e.Ports) // the text of a range would have thousands of lines
	}
	return t.apply(e, (*nft.Mirror).Set)
}

// Sync is like Set, but compares with the kernel, and so repairs changes by others.
func (t *Table) Sync(e netstack.Entrances) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.apply(e, (*nft.Mirror).Sync)
}

func (t *Table) apply(e netstack.Entrances, write func(*nft.Mirror, string, nft.Compile) error) error {
	var err error
	for _, g := range t.gates { // first, since the machine itself would refuse the clients of a guarded port
		err = errors.Join(err, g.apply(e.Ports, write))
	}

	if failed := write(t.Mirror, e.String(), t.compile(e)); failed != nil {
		err = errors.Join(err, failed)
	} else if t.Writes() != t.swept {
		err = errors.Join(err, t.forgetFlows(t.last, e))
	}
	t.applied = err == nil
	if t.applied {
		t.last, t.swept = e, t.Writes()
	}
	return errors.Join(err, t.local.set(e.Ports))
}

func (t *Table) compile(e netstack.Entrances) nft.Compile {
	return func(hash string) nft.Content { return compile(t.cfg, e, hash) }
}
