package vault

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/kinds/secret"
)

// Dir is the vault's directory in the peer's data directory.
const Dir = "secrets"

const saltSize = 32

// Item is one salted value of a secret.
type Item struct {
	Secret api.Key
	Salted []byte
}

// Ref returns the item's reference.
func (i Item) Ref() string {
	return fmt.Sprintf("sealed-%.16x", sha256.Sum256(fmt.Appendf(nil, "%s/%s\x00%s", i.Secret.Namespace, i.Secret.Name, i.Salted)))
}

// Value returns the value without its salt.
func (i Item) Value() string { return string(i.Salted[min(saltSize, len(i.Salted)):]) }

var isRef = regexp.MustCompile(`^sealed-[0-9a-f]{32}$`).MatchString

// Vault holds a machine's copies of the values. It is safe for concurrent use.
type Vault struct {
	dir    string
	cipher cipher.AEAD
	mu     sync.Mutex // held while files change
}

// Open returns the vault in a data directory. machineKey is the machine's private key.
func Open(data string, machineKey []byte) (*Vault, error) {
	key, err := hkdf.Key(sha256.New, machineKey, nil, "starling secrets", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return &Vault{dir: filepath.Join(data, Dir), cipher: aead}, err
}

func (v *Vault) file(key api.Key, ref string) string {
	return filepath.Join(v.dir, filepath.Base(key.Namespace+"_"+key.Name+"_"+ref))
}

// Put stores items durably.
func (v *Vault) Put(items ...Item) error {
	if len(items) == 0 {
		return nil
	}
	files := map[string][]byte{}
	for _, i := range items {
		files[filepath.Base(v.file(i.Secret, i.Ref()))] = v.cipher.Seal(nil, nil, i.Salted, nil)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	if os.Mkdir(v.dir, 0o700) == nil {
		_ = fsync.Dir(filepath.Dir(v.dir)) // writing the files reports a broken disk
	}
	if err := fsync.ReplaceAll(v.dir, files); err != nil {
		return fmt.Errorf("store the values of secrets: %w", err)
	}
	return nil
}

// Get returns an item, unless it is missing or damaged.
func (v *Vault) Get(key api.Key, ref string) (Item, bool) {
	raw, _ := os.ReadFile(v.file(key, ref))
	salted, err := v.cipher.Open(nil, nil, raw, nil)
	if i := (Item{key, salted}); err == nil && i.Ref() == ref {
		return i, true
	}
	return Item{}, false
}

// Erase overwrites and removes items.
func (v *Vault) Erase(key api.Key, refs ...string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	var files []string
	for _, ref := range refs {
		files = append(files, v.file(key, ref)+".new", v.file(key, ref)) // a crash in Put leaves the first
	}
	for _, file := range files {
		f, err := os.OpenFile(file, os.O_WRONLY, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			size, _ := f.Seek(0, io.SeekEnd)
			_, _ = f.WriteAt(make([]byte, size), 0) // a full disk may refuse it
			err = errors.Join(f.Sync(), f.Close(), os.Remove(f.Name()), fsync.Dir(v.dir))
		}
		if err != nil {
			return fmt.Errorf("erase a value of %s: %w", key, err)
		}
	}
	return nil
}

// List returns the references of all stored items, by secret.
func (v *Vault) List() map[api.Key][]string {
	all := map[api.Key][]string{}
	entries, _ := os.ReadDir(v.dir) // it is created with the first item
	for _, e := range entries {
		if parts := strings.Split(e.Name(), "_"); len(parts) == 3 && isRef(parts[2]) {
			key := secret.Key(parts[0], parts[1])
			all[key] = append(all[key], parts[2])
		}
	}
	return all
}
