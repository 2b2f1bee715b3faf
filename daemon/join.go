package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/machine"
	"starling.dev/starling/peer/backup"
	"starling.dev/starling/peer/gossip/join"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/store"
)

// ErrNoToken means that a machine without a cluster was told to join without a token.
var ErrNoToken = errors.New("--token is missing; run `peer invite` on a machine of the cluster to get one")

// ErrClusterTooOld ends the peer of a new machine whose cluster has to be upgraded first.
var ErrClusterTooOld = machine.ErrClusterTooOld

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
	if err := migrateData(ctx, cfg, true); err != nil {
		return "", err
	}
	h, err := home.OpenEmpty(cfg.home())
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, h.Store.Close()) }()
	result, err := join.Join(ctx, join.Config{
		Addr: req.Addr, Token: token, Key: h.Key, Name: h.NewName(), Replace: req.Replace,
		Wait: req.Wait, Listen: netip.AddrPortFrom(cfg.Bind, cfg.StreamPort),
	})
	if err != nil {
		return "", err
	}
	if err := h.Adopt(result); err != nil {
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
	if _, err := os.Stat(cfg.home().StoreDir()); errors.Is(err, os.ErrNotExist) {
		return "", ErrNoToken
	}

	h, member, err := home.Open(cfg.home())
	if errors.Is(err, store.ErrInUse) {
		return "", api.Errorf(api.DataDirInUse, "a peer is using %s; stop it with `systemctl stop starling`, which leaves its pods "+
			"running, and start it again after `peer join --no-run %s`", cfg.Data, addr)
	}
	if err != nil {
		return "", home.StoreError(cfg.home(), err)
	}
	defer func() { err = errors.Join(err, h.Store.Close()) }()
	if !member {
		return "", ErrNoToken
	}

	trust := h.Log.Snapshot()
	row, err := join.Find(ctx, h.Key, trust, addr)
	if err != nil {
		return "", err
	}
	if row.ID == h.ID() {
		return "", api.Errorf(api.Invalid, "a clone of this machine answers at %s; name another machine", addr)
	}
	other, _ := trust.ByID(row.ID)
	return other.Name, h.Peers().AddFound(row)
}

// HasRun reports whether a peer runs on this machine or has run here. If it can't tell, it assumes so.
func HasRun() bool {
	_, socket := os.Stat(DefaultSocket)
	_, data := os.Stat(Config{Data: DefaultData}.home().StoreDir())
	return socket == nil || !errors.Is(data, os.ErrNotExist)
}

// Restore makes this machine the only member of the cluster in a backup.
// It restores everything or nothing, and returns the backup's time. Unless it is confirmed, it fails with the code Unconfirmed if an old
// machine answers.
func Restore(ctx context.Context, cfg Config, plain io.Reader, confirmed bool) (time.Time, error) {
	cfg = cfg.withDefaults()
	from, err := backup.NewReader(plain)
	if err = cmp.Or(cfg.validate(), err); err != nil {
		return time.Time{}, err
	}
	if confirmed {
		from.Addresses = nil
	}
	return from.Time, home.Restore(ctx, cfg.home(), from)
}
