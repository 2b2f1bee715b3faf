package machine

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha512"
	"encoding/base64"
	"net/netip"
	"slices"

	"filippo.io/edwards25519"
)

// This file shows that a machine has the private half of its WireGuard key. Any machine could report the public half.
//
// WireGuard's keys are X25519 keys, which can't sign. But the same secret number gives a point on the equivalent Edwards curve, with
// which it makes Ed25519 signatures, as in XEdDSA. A proof is that point and the signature of the machine's prefix, in base64.

// statement returns the signed text. A machine's identity determines its prefix.
func statement(owner netip.Prefix) []byte {
	return []byte("starling: the WireGuard key of " + owner.String())
}

// ProveKey returns the proof that the machine with a prefix has a private key. It is always the same for both.
func ProveKey(private [32]byte, owner netip.Prefix) string {
	secret, _ := edwards25519.NewScalar().SetBytesWithClamping(private[:]) // the length is right
	public, message := new(edwards25519.Point).ScalarBaseMult(secret).Bytes(), statement(owner)

	// The steps of RFC 8032, section 5.1.6. Package ed25519 signs only with a secret number that it derives itself.
	nonce := hashToScalar([]byte("starling: the nonce of a key's proof"), private[:], message)
	commitment := new(edwards25519.Point).ScalarBaseMult(nonce).Bytes()
	response := edwards25519.NewScalar().MultiplyAdd(hashToScalar(commitment, public, message), secret, nonce)

	return base64.StdEncoding.EncodeToString(slices.Concat(public, commitment, response.Bytes()))
}

func hashToScalar(parts ...[]byte) *edwards25519.Scalar {
	sum := sha512.Sum512(slices.Concat(parts...))
	s, _ := edwards25519.NewScalar().SetUniformBytes(sum[:]) // the length is right
	return s
}

// isKeyProof reports whether a proof shows that the machine with a prefix has the private half of a public key.
func isKeyProof(proof string, key []byte, owner netip.Prefix) bool {
	raw, err := base64.StdEncoding.DecodeString(proof)
	if err != nil || len(raw) != ed25519.PublicKeySize+ed25519.SignatureSize {
		return false
	}

	public, signature := raw[:ed25519.PublicKeySize], raw[ed25519.PublicKeySize:]
	point, err := new(edwards25519.Point).SetBytes(public)
	return err == nil && bytes.Equal(point.BytesMontgomery(), key) && ed25519.Verify(public, statement(owner), signature)
}
