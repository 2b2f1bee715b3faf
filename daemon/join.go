package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/gossip/join"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/data/shares"
	"starling.dev/starling/internal/telemetry/history"
	"starling.dev/starling/netstack/clat"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/datadir"
	"starling.dev/starling/store"
	"starling.dev/starling/upgrade"
	"starling.dev/starling/vault"
	"starling.dev/starling/volumes"
)

// ErrNoToken means that a machine without a cluster was told to join without a token.
var ErrNoToken = errors.New("--token is missing; run `peer invite` on a machine of the cluster to get one")

// JoinRequest holds the arguments for joining a cluster.
type JoinRequest struct {
	Addr    string // optional, because the token holds its sponsor's addresses
	Token   string
	Replace bool // replace the silent machine of the same name
	// Wait is how long the machine waits for a call of the cluster, if it can dial none of its machines. Optional.
	Wait time.Duration
}

// Join makes this machine a member of the token's cluster and stores that on disk. It returns a warning for the
// user, which may be empty.
func Join(ctx context.Context, cfg Config, req JoinRequest) (warning string, err error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return "", err
	}
	token, err := identity.ParseToken(req.Token)
	if err != nil {
		return "", err
	}
	if err := migrate(ctx, cfg, true); err != nil {
		return "", err
	}
	h, err := openEmptyHome(cfg)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, h.store.Close()) }()
	result, err := join.Join(ctx, join.Config{
		Addr: req.Addr, Token: token, Key: h.key, Name: h.cfg.Name, Replace: req.Replace,
		Wait: req.Wait, Listen: netip.AddrPortFrom(cfg.Bind, cfg.StreamPort),
	})
	if err != nil {
		return "", err
	}
	if err := h.adopt(result); err != nil {
		return "", fmt.Errorf("this machine was admitted, but can't store that: %w; fix the problem and run the same command again", err)
	}
	return result.Warning, nil
}

// Rejoin is for a machine that has joined already, and whose peer is stopped. It stores the address at which another machine of the
// cluster answers now, and returns that machine's name.
func Rejoin(ctx context.Context, cfg Config, addr string) (name string, err error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return "", err
	}
	if _, err := os.Stat(cfg.storeConfig().Dir); errors.Is(err, os.ErrNotExist) {
		return "", ErrNoToken
	}

	h, member, err := openHome(cfg)
	if errors.Is(err, store.ErrInUse) {
		return "", api.Errorf(api.DataDirInUse, "a peer is using %s; stop it with `systemctl stop starling`, which leaves its pods "+
			"running, and start it again after `peer join --no-run %s`", cfg.Data, addr)
	}
	if err != nil {
		return "", storeError(cfg, err)
	}
	defer func() { err = errors.Join(err, h.store.Close()) }()
	if !member {
		return "", ErrNoToken
	}

	trust := h.log.Snapshot()
	row, err := join.Find(ctx, h.key, trust, addr)
	if err != nil {
		return "", err
	}
	if row.ID == h.id() {
		return "", api.Errorf(api.Invalid, "a clone of this machine answers at %s; name another machine", addr)
	}
	other, _ := trust.ByID(row.ID)
	return other.Name, peerTableOf(h).addFound(row)
}

// openEmptyHome opens a data directory that belongs to no cluster.
func openEmptyHome(cfg Config) (*home, error) {
	h, member, err := openHome(cfg)
	if err != nil || !member {
		return h, storeError(cfg, err)
	}
	defer h.store.Close()
	name, _ := h.name()
	return nil, api.Errorf(api.AlreadyExists, "%s belongs to cluster %s already (as machine %q); run `peer leave --purge` first, or name another --data directory", cfg.Data, h.log.Cluster(), name)
}

// HasRun reports whether a peer runs on this machine or has run here. If it can't tell, it assumes so.
func HasRun() bool {
	_, socket := os.Stat(DefaultSocket)
	_, data := os.Stat(Config{Data: DefaultData}.storeConfig().Dir)
	return socket == nil || !errors.Is(data, os.ErrNotExist)
}

// Purge removes everything that a peer keeps on this machine. The peer must not be running.
func Purge(ctx context.Context, cfg Config) error {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return err
	}
	if _, err := os.Stat(cfg.Data); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	h, member, err := openHome(cfg)
	if err != nil {
		return storeError(cfg, err)
	}
	if member {
		d := &Daemon{cfg: cfg, home: h, shares: shares.Of(cfg.Namespace)}
		if err := d.purge(ctx); err != nil {
			return errors.Join(err, h.store.Close())
		}
	}
	if err := errors.Join(h.store.Close(), volumes.Unmount(filepath.Join(cfg.Data, volumes.Dir))); err != nil {
		return err
	}
	newWitness(witnessDir, h.id()).forget()
	for _, name := range []string{
		"store", "machine.key", "root.key", "peers.json", "pods", volumes.Dir, "containerd", upgrade.Dir, vault.Dir, cloneMark, history.Dir,
	} {
		if err := os.RemoveAll(filepath.Join(cfg.Data, name)); err != nil {
			return fmt.Errorf("remove the peer's data: %w", err)
		}
	}
	// Directories with other files, such as release.pub, stay.
	for _, dir := range []string{cfg.Data, witnessDir, filepath.Dir(oci.LeaseDir(cfg.Namespace)), filepath.Dir(cfg.Socket)} {
		_ = os.Remove(dir)
	}
	return nil
}

// purge removes the pods' containers and networks.
func (d *Daemon) purge(ctx context.Context) error {
	if err := d.buildNetwork(ctx); err != nil {
		return err
	}
	if err := d.purgeContainers(ctx); err != nil {
		return fmt.Errorf("remove the pods' containers: %w", err)
	}
	if err := d.shares.Purge(); err != nil {
		return fmt.Errorf("unmount the pods' shares: %w", err)
	}
	if err := errors.Join(datadir.Of(d.cfg.Namespace).Remove(), d.network.Purge(ctx), clat.Purge(clat.Config{}), wireguard.Purge(), follower.Purge(d.followerConfig()), d.network.Close()); err != nil {
		return fmt.Errorf("remove the pods' networks: %w", err)
	}
	return nil
}

// purgeContainers removes containers and images, and stops the peer's own containerd. If containerd doesn't
// work, it fails only if pods are left.
func (d *Daemon) purgeContainers(ctx context.Context) error {
	err := d.buildRuntime(ctx)
	if err == nil {
		err = d.startContainerd(ctx)
	}
	if err == nil {
		defer d.shares.UnblockAll(shares.None)()
		err = errors.Join(d.runtime.Purge(ctx), d.runtime.Close())
	}
	if err == nil && d.containerd != nil {
		return d.containerd.Stop(ctx)
	}
	if left, _ := filepath.Glob(filepath.Join(d.cfg.Data, "pods/pods/*")); err != nil && len(left) == 0 {
		d.cfg.Logger.Warn("some images or containers may remain", "error", err)
		return nil
	}
	return err
}
