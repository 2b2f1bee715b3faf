package daemon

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
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/backup"
	"starling.dev/starling/crdt"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/base/fsync"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/vault"
)

// backupWriter makes backups of the cluster.
type backupWriter struct {
	version string // of the program
	data    string // the data directory
	home    *home
	core    *peer.Driver
	vault   *vault.Follower
}

// write writes the cluster's state, as this machine knows it.
func (b *backupWriter) write(ctx context.Context, w io.Writer) (err error) {
	h := backup.Header{
		Version: b.version, Time: time.Now(), Genesis: b.home.log.Genesis().Bytes(), MachineKey: b.home.key,
		Cuts: map[crdt.MachineID]crdt.Heads{},
	}
	if h.RootKey, err = identity.LoadKey(filepath.Join(b.data, "root.key")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err = b.core.Query(ctx, func(c *peer.Core) {
		for _, m := range c.Members() {
			h.Cuts[m.ID] = c.CutOf(m.ID)
		}
	})
	s, failed := b.home.currentStore(ctx, b.core)
	if err = cmp.Or(err, failed); err != nil {
		return err
	}
	if _, member := h.Cuts[b.home.id()]; !member {
		return api.Errorf(api.Invalid, "this machine has left the cluster; make the backup on a manager")
	}
	if h.Secrets, err = b.vault.All(ctx); err != nil {
		return err
	}
	// The snapshot goes to a file first, because a slow reader would keep the store from being reopened.
	f, err := os.CreateTemp(b.data, "backup")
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

// Restore makes this machine the only member of the cluster in a backup.
// It restores everything or nothing, and returns the backup's time.
func Restore(cfg Config, plain io.Reader) (time.Time, error) {
	cfg = cfg.withDefaults()
	from, err := backup.NewReader(plain)
	if err = cmp.Or(cfg.validate(), err); err != nil {
		return time.Time{}, err
	}
	return from.Time, restore(cfg, from)
}

func restore(cfg Config, from *backup.Reader) error {
	h, err := openEmptyHome(cfg)
	if err != nil {
		return err
	}
	if err := h.store.Close(); err != nil {
		return err
	}
	aside := cfg
	aside.Data = filepath.Join(cfg.Data, "restoring")
	defer os.RemoveAll(aside.Data)
	if err := errors.Join(os.RemoveAll(aside.Data), os.RemoveAll(cfg.storeConfig().Dir), os.RemoveAll(filepath.Join(cfg.Data, vault.Dir))); err != nil {
		return err
	}
	if h, err = openEmptyHome(aside); err != nil {
		return err
	}
	if err := errors.Join(h.restore(from), h.store.Close()); err != nil {
		return err
	}
	for _, name := range []string{"root.key", "machine.key", vault.Dir, "store"} { // the store makes the machine a member
		if err := os.Rename(filepath.Join(aside.Data, name), filepath.Join(cfg.Data, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fsync.Dir(cfg.Data)
}

func (h *home) restore(from *backup.Reader) (err error) {
	if h.log, err = from.CopyTo(h.store); err != nil {
		return err
	}
	if from.RootKey != nil {
		if err := identity.SaveKey(filepath.Join(h.cfg.Data, "root.key"), from.RootKey); err != nil {
			return err
		}
	}
	v, err := vault.Open(h.cfg.Data, h.key)
	if err == nil {
		err = v.Put(from.Secrets...)
	}
	if err != nil {
		return err
	}
	s := identity.Successor{Key: h.key, Name: h.cfg.Name, Token: mathrand.Uint64() | 1, Cuts: from.Cuts}
	if err := h.log.Restore(from.MachineKey, s, time.Now(), rand.Reader); err != nil {
		return err
	}
	h.facts = homeFacts{Name: h.cfg.Name}
	return h.save(voters.SaveToken(s.Token))
}
