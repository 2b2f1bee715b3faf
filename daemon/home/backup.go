package home

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/backup"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/vault"
	"starling.dev/starling/peer/voters"
)

// BackupWriter makes backups of the cluster.
type BackupWriter struct {
	Version string // of the program
	Home    *Home
	Core    *peer.Driver
	Vault   *vault.Follower
	// Addresses returns those at which this machine can be reached, as "host:port".
	Addresses func(context.Context) ([]string, error)
}

// Write writes the cluster's state, as this machine knows it.
func (b *BackupWriter) Write(ctx context.Context, w io.Writer) (err error) {
	h := backup.Header{
		Version: b.Version, Time: time.Now(), Genesis: b.Home.Log.Genesis().Bytes(), MachineKey: b.Home.Key,
		Cuts: map[crdt.MachineID]crdt.Heads{},
	}
	if h.RootKey, err = identity.LoadKey(filepath.Join(b.Home.cfg.Data, "root.key")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err = b.Core.Query(ctx, func(c *peer.Core) {
		for _, m := range c.Members() {
			h.Cuts[m.ID] = c.CutOf(m.ID)
		}
	})
	s, failed := b.Home.CurrentStore(ctx, b.Core)
	if err = cmp.Or(err, failed); err != nil {
		return err
	}
	if _, member := h.Cuts[b.Home.ID()]; !member {
		return api.Errorf(api.Invalid, "this machine has left the cluster; make the backup on a manager")
	}
	if h.Secrets, err = b.Vault.All(ctx); err != nil {
		return err
	}
	own, _ := b.Addresses(ctx) // a machine that has none must still make backups
	h.Addresses = slices.Compact(slices.Sorted(slices.Values(append(own, streamAddresses(b.Home.Peers().Known())...))))

	// The snapshot goes to a file first, because a slow reader would keep the store from being reopened.
	f, err := os.CreateTemp(b.Home.cfg.Data, "backup")
	if err != nil {
		return err
	}
	defer f.Close()
	if err := os.Remove(f.Name()); err != nil {
		return err
	}
	return spool(w, f, func(w io.Writer) error { return backup.Write(w, h, s) })
}

// spool lets write fill an empty file, and then copies the content to w. The file's blocks outlast it, so they are
// encrypted with a key that is used once and never stored.
func spool(w io.Writer, f *os.File, write func(io.Writer) error) error {
	key, iv := make([]byte, 32), make([]byte, aes.BlockSize)
	rand.Read(key)
	block, err := aes.NewCipher(key)
	if err != nil {
		return err
	}
	if err := write(cipher.StreamWriter{S: cipher.NewCTR(block, iv), W: f}); err != nil {
		return err
	}
	_, err = io.Copy(w, cipher.StreamReader{S: cipher.NewCTR(block, iv), R: io.NewSectionReader(f, 0, 1<<62)})
	return err
}

// Restore fills an empty data directory from a backup. It restores everything or nothing.
func Restore(ctx context.Context, cfg Config, from *backup.Reader) error {
	h, err := OpenEmpty(cfg)
	if err != nil {
		return err
	}
	if err := h.Store.Close(); err != nil {
		return err
	}
	aside := cfg
	aside.Data = filepath.Join(cfg.Data, "restoring")
	defer os.RemoveAll(aside.Data)
	err = errors.Join(os.RemoveAll(aside.Data), os.RemoveAll(cfg.StoreDir()), os.RemoveAll(filepath.Join(cfg.Data, vault.Dir)))
	if err != nil {
		return err
	}
	if h, err = OpenEmpty(aside); err != nil {
		return err
	}
	if err := errors.Join(h.restore(ctx, from), h.Store.Close()); err != nil {
		return err
	}
	for _, name := range []string{"root.key", "machine.key", restoredFile, vault.Dir, "store"} { // the store makes the machine a member
		if err := os.Rename(filepath.Join(aside.Data, name), filepath.Join(cfg.Data, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fsync.Dir(cfg.Data)
}

func (h *Home) restore(ctx context.Context, from *backup.Reader) (err error) {
	if h.Log, err = from.CopyTo(h.Store); err != nil {
		return err
	}
	if err := h.checkSurvivors(ctx, from.Addresses); err != nil {
		return err
	}
	if from.RootKey != nil {
		if err := identity.SaveKey(filepath.Join(h.cfg.Data, "root.key"), from.RootKey); err != nil {
			return err
		}
	}
	v, err := vault.Open(h.cfg.Data, h.Key)
	if err == nil {
		err = v.Put(from.Secrets...)
	}
	if err != nil {
		return err
	}
	s := identity.Successor{Key: h.Key, Name: h.cfg.Name, Token: mathrand.Uint64() | 1, Cuts: from.Cuts}
	if err := h.Log.Restore(from.MachineKey, s, time.Now(), rand.Reader); err != nil {
		return err
	}
	if err := fsync.Replace(filepath.Join(h.cfg.Data, restoredFile), nil); err != nil {
		return err
	}
	h.facts = homeFacts{Name: h.cfg.Name}
	return h.save(voters.SaveToken(s.Token))
}
