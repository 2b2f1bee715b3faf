package login

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rsa"
	"fmt"
	"strings"
	"time"

	"github.com/hiddeco/sshsig"
	"golang.org/x/crypto/ssh"

	"starling.dev/starling/api"
)

// signatureNamespace keeps a grant apart from everything else that an SSH key signs.
const signatureNamespace = "starling"

// MaxLife is the longest time for which a login is valid.
const MaxLife = 24 * time.Hour

// Grant lets the holder of a fresh key act as the user of an SSH key, for some time.
type Grant struct {
	// Expires is in Unix seconds.
	Expires int64 `json:"e"`
	// Signature is the output of ssh-keygen -Y sign for the grant's statement. It contains the SSH key.
	Signature []byte `json:"s"`
}

// statement returns the text that the SSH key signs.
func statement(cluster []byte, key ed25519.PublicKey, expires int64) []byte {
	return fmt.Appendf(nil, "starling login 1\ncluster %x\nkey %x\nexpires %d\n", cluster, []byte(key), expires)
}

// signer verifies the grant for a cluster and a client's key, and returns the SSH key that signed it.
func (g Grant) signer(cluster []byte, key ed25519.PublicKey) (ssh.PublicKey, error) {
	signature, err := sshsig.Unarmor(g.Signature)
	if err != nil {
		return nil, err
	}
	message := bytes.NewReader(statement(cluster, key, g.Expires))
	return signature.PublicKey, sshsig.Verify(message, signature, signature.PublicKey, signature.HashAlgorithm, signatureNamespace)
}

// keyText returns an SSH key as the authorisation log holds it.
func keyText(key ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

// ParseKey returns a line of authorized_keys as the authorisation log holds it. It refuses weak keys, options and certificates.
func ParseKey(line string) (string, error) {
	if strings.Contains(line, "PRIVATE KEY") {
		return "", api.Errorf(api.Invalid, "this is a private key; give the public one, whose file name ends in .pub")
	}

	key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	_, isCertificate := key.(*ssh.Certificate)
	switch {
	case err != nil:
		return "", api.Errorf(api.Invalid, "this is not a public SSH key; give a file such as ~/.ssh/id_ed25519.pub")
	case len(options) > 0:
		return "", api.Errorf(api.Invalid, "the key has options, such as %s, which a cluster can't enforce; remove them", options[0])
	case isCertificate:
		return "", api.Errorf(api.Invalid, "this is an SSH certificate; give the public key itself")
	case isWeak(key):
		return "", api.Errorf(api.Invalid, "this %s key is too weak; create another with `ssh-keygen -t ed25519`", key.Type())
	}
	return keyText(key), nil
}

func isWeak(key ssh.PublicKey) bool {
	const leastBits = 2048
	if inner, ok := key.(ssh.CryptoPublicKey); ok {
		if r, isRSA := inner.CryptoPublicKey().(*rsa.PublicKey); isRSA {
			return r.N.BitLen() < leastBits
		}
	}
	return key.Type() == "ssh-dss"
}

// Fingerprint returns the fingerprint of an SSH key as ssh-keygen -l prints it, or "" for any other text.
func Fingerprint(text string) string {
	key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text))
	if err != nil {
		return ""
	}
	return ssh.FingerprintSHA256(key)
}
