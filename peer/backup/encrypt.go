package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"golang.org/x/crypto/ssh"

	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/internal/keyfile"
)

// magic begins every encrypted backup.
const magic = "age-encryption.org/v1\n"

// Ask asks a person for a passphrase.
type Ask func(prompt string) (string, error)

// Recipients returns who can read a backup: the owners of public SSH or age keys, given as text or in files. Without
// keys, it asks for a passphrase.
func Recipients(keys []string, ask Ask) (list []age.Recipient, err error) {
	if len(keys) == 0 {
		r, err := newPassphrase(ask)
		return []age.Recipient{r}, err
	}
	for _, key := range keys {
		file, err := keyfile.Read(key)
		if err != nil && !errors.As(err, new(*fs.PathError)) { // or else it is the key itself
			return nil, err
		}
		found, err := keyfile.Parse(key, []byte(cmp.Or(string(file), key)))
		if err != nil {
			return nil, err
		}
		for _, k := range found {
			r, err := parseRecipient(k.Text)
			if err != nil {
				return nil, fmt.Errorf("%s is neither a public key (ssh-ed25519, ssh-rsa or age1) nor a file with such keys", key)
			}
			list = append(list, r)
		}
	}
	return list, nil
}

// parseRecipient reads a public key of SSH or age, post-quantum or not.
func parseRecipient(text string) (age.Recipient, error) {
	switch {
	case strings.HasPrefix(text, "age1pq1"):
		return age.ParseHybridRecipient(text)
	case strings.HasPrefix(text, "age1"):
		//lint:ignore SA1019 people have such keys, and the manual offers them
		return age.ParseX25519Recipient(text)
	}
	//lint:ignore SA1019 people have such keys, and the manual offers them
	return agessh.ParseRecipient(text)
}

func newPassphrase(ask Ask) (age.Recipient, error) {
	first, err := ask("Passphrase for the backup")
	if err != nil {
		return nil, err
	}
	if second, err := ask("Repeat it"); err != nil || first != second {
		return nil, cmp.Or(err, errors.New("the passphrases differ"))
	}
	return age.NewScryptRecipient(first)
}

// Encrypt copies a backup to w, encrypted.
func Encrypt(w io.Writer, plain io.Reader, to []age.Recipient) error {
	out, err := age.Encrypt(w, to...)
	if err != nil {
		return err
	}
	if _, err := io.Copy(out, plain); err != nil {
		return err
	}
	return out.Close()
}

// Save encrypts a backup to a file. It replaces only an older backup, and only when the new one is complete.
func Save(file string, plain io.Reader, to []age.Recipient) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file; name one, or - for the standard output", file)
	}
	if old, err := os.Open(file); err == nil {
		defer old.Close()
		if head, _ := bufio.NewReader(old).Peek(len(magic)); len(head) > 0 && string(head) != magic {
			return fmt.Errorf("%s exists and is not a backup; name another file", file)
		}
	}
	return fsync.ReplaceWith(file, func(w io.Writer) error { return Encrypt(w, plain, to) })
}

// Decrypt opens a backup with the private key in keyFile, or with a passphrase.
func Decrypt(from io.Reader, keyFile string, ask Ask) (plain io.Reader, err error) {
	const byPassphrase = "-> scrypt"
	in := bufio.NewReader(from)
	var keys []age.Identity
	switch head, _ := in.Peek(len(magic + byPassphrase)); {
	case !bytes.HasPrefix(head, []byte(magic)):
		err = errors.New("this is not a file that `peer backup` wrote; if you have decrypted it yourself, use --decrypted")
	case bytes.HasSuffix(head, []byte(byPassphrase)):
		passphrase, asked := ask("Passphrase of the backup")
		key, failed := age.NewScryptIdentity(passphrase)
		keys, err = []age.Identity{key}, cmp.Or(asked, failed)
	case keyFile == "":
		err = errors.New("the backup is encrypted for a key; name the file of the private key with --identity")
	default:
		keys, err = identities(keyFile, ask)
	}
	if err != nil {
		return nil, err
	}
	if plain, err = age.Decrypt(in, keys...); errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, errors.New("this passphrase or key does not open the backup")
	}
	return plain, err
}

func identities(file string, ask Ask) ([]age.Identity, error) {
	raw, err := keyfile.Read(file)
	if err != nil {
		return nil, err
	}
	if list, err := age.ParseIdentities(bytes.NewReader(raw)); err == nil {
		return list, nil
	}
	if bytes.HasPrefix(raw, []byte("ssh-")) || bytes.HasPrefix(raw, []byte("age1")) {
		return nil, fmt.Errorf("%s is a public key; name the file of its private key", file)
	}
	key, err := agessh.ParseIdentity(raw)
	if locked, ok := errors.AsType[*ssh.PassphraseMissingError](err); ok && locked.PublicKey != nil {
		key, err = agessh.NewEncryptedSSHIdentity(locked.PublicKey, raw, func() ([]byte, error) {
			passphrase, err := ask("Passphrase of " + file)
			return []byte(passphrase), err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("read the private SSH or age key in %s: %w", file, err)
	}
	return []age.Identity{key}, nil
}
