package gossip

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// key encrypts membership's packets. It is never saved, and only members get it. Each
// machine starts with a random key. At the start of each stream two members exchange their
// keys, and both continue with the one that comes first in [key.compare]'s order.
type key struct {
	// removals is the number of removals known to the key's maker if a removal caused the
	// key, else 0.
	removals uint64
	made     uint64 // Unix milliseconds
	secret   [32]byte
}

const keyBytes = 8 + 8 + 32

func newKey(removals uint64) key {
	k := key{removals: removals, made: uint64(time.Now().UnixMilli())}
	rand.Read(k.secret[:]) // never fails
	return k
}

// compare orders keys the same way on all machines: most removals first, then the oldest.
func (k key) compare(o key) int {
	return cmp.Or(cmp.Compare(o.removals, k.removals), cmp.Compare(k.made, o.made), bytes.Compare(k.secret[:], o.secret[:]))
}

func (k key) bytes() []byte {
	b := binary.BigEndian.AppendUint64(nil, k.removals)
	b = binary.BigEndian.AppendUint64(b, k.made)
	return append(b, k.secret[:]...)
}

func parseKey(b [keyBytes]byte) key {
	return key{removals: binary.BigEndian.Uint64(b[:]), made: binary.BigEndian.Uint64(b[8:]), secret: [32]byte(b[16:])}
}

// keys holds the key in use. The ring also keeps the previous key until all members have
// the new one.
type keys struct {
	ring     *memberlist.Keyring
	seals    atomic.Pointer[[]cipher.AEAD] // one for each key of the ring
	removals func() uint64                 // returns the number of known removals, which never decreases

	mu    sync.Mutex
	now   key
	since uint64 // the machines of the first `since` removals don't have the key
}

func newKeys(removals func() uint64) (*keys, error) {
	k := &keys{removals: removals, now: newKey(0), since: removals()}
	var err error
	if k.ring, err = memberlist.NewKeyring(nil, slices.Clone(k.now.secret[:])); err != nil {
		return nil, err
	}
	return k, k.keep(1)
}

func (k *keys) current() key {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.now
}

// outdated reports whether a removed machine may have the key.
func (k *keys) outdated() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.since < k.removals()
}

// offer adopts another key if it comes before the one in use. A key made after a removal
// that this machine doesn't know yet has to wait, because this machine might pass it on to
// the removed one.
func (k *keys) offer(o key) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	known := k.removals()
	if o.compare(k.now) >= 0 || o.removals > known {
		return nil
	}
	k.now, k.since = o, o.removals
	if o.removals == 0 {
		k.since = known
	}
	secret := slices.Clone(o.secret[:])
	if err := k.ring.AddKey(secret); err != nil {
		return err
	}
	if err := k.ring.UseKey(secret); err != nil {
		return err
	}
	return k.keep(2)
}

// keep drops all but the newest n keys.
func (k *keys) keep(n int) error {
	list := k.ring.GetKeys()
	for _, old := range slices.Backward(list[min(n, len(list)):]) {
		if err := k.ring.RemoveKey(old); err != nil {
			return err
		}
	}
	var seals []cipher.AEAD
	for _, secret := range k.ring.GetKeys() {
		block, err := aes.NewCipher(secret)
		if err != nil {
			return err
		}
		seal, err := cipher.NewGCM(block)
		if err != nil {
			return err
		}
		seals = append(seals, seal)
	}
	k.seals.Store(&seals)
	return nil
}

// openPacket returns the plaintext of a packet of memberlist, or false if none of the keys
// decrypts it. The packet consists of a header with the label, and the
// encrypted content. memberlist would check the key too, but it spends several kilobytes
// and a log line on each packet of a stranger. The plaintext goes to scratch.
func (k *keys) openPacket(packet []byte, label string, scratch []byte) (plain []byte, ok bool) {
	header := 2 + len(label)
	if len(packet) < header || packet[0] != labelMessage || string(packet[2:header]) != label {
		return nil, false
	}
	return k.open(packet[header:], packet[2:header], scratch)
}

// open decrypts a message of memberlist with one of the keys. The message consists of the
// version of the encryption, a nonce, and the ciphertext, which also authenticates more
// data. The plaintext goes to scratch if it fits. It is never empty.
func (k *keys) open(sealed, more, scratch []byte) (plain []byte, ok bool) {
	if len(sealed) < 13 || sealed[0] != 1 {
		return nil, false
	}
	for _, seal := range *k.seals.Load() {
		if plain, err := seal.Open(scratch[:0], sealed[1:13], sealed[13:], more); err == nil {
			return plain, len(plain) > 0
		}
	}
	return nil, false
}

// exchange swaps keys with another member at the start of a stream.
func (k *keys) exchange(c net.Conn, timeout time.Duration) error {
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := c.Write(k.current().bytes()); err != nil {
		return fmt.Errorf("exchange gossip keys: %w", err)
	}
	var theirs [keyBytes]byte
	if _, err := io.ReadFull(c, theirs[:]); err != nil {
		return fmt.Errorf("exchange gossip keys: %w", err)
	}
	if err := k.offer(parseKey(theirs)); err != nil {
		return fmt.Errorf("take a gossip key: %w", err)
	}
	return c.SetDeadline(time.Time{})
}
