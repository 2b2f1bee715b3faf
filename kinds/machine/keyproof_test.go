package machine

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"net/netip"
	"testing"
)

var own, other = netip.MustParsePrefix("fd00:1:2:3:4:5::/96"), netip.MustParsePrefix("fd00:1:2:3:4:6::/96")

func newKey(t testing.TB) (private [32]byte, public []byte) {
	key, err := ecdh.X25519().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return [32]byte(key.Bytes()), key.PublicKey().Bytes()
}

func TestAProofHoldsForItsKeyAndMachineOnly(t *testing.T) {
	for range 100 {
		private, public := newKey(t)
		thief, _ := newKey(t)
		proof := ProveKey(private, own)

		if !isKeyProof(proof, public, own) || proof != ProveKey(private, own) {
			t.Fatalf("the proof of %x does not hold, or changes", private)
		}
		if isKeyProof(proof, public, other) || isKeyProof(ProveKey(thief, other), public, other) {
			t.Fatalf("another machine proves the key %x", private)
		}
	}
}

func TestEachBitOfAProofCounts(t *testing.T) {
	private, public := newKey(t)
	raw, err := base64.StdEncoding.DecodeString(ProveKey(private, own))
	if err != nil {
		t.Fatal(err)
	}

	for bit := range 8 * len(raw) {
		raw[bit/8] ^= 1 << (bit % 8)
		if isKeyProof(base64.StdEncoding.EncodeToString(raw), public, own) {
			t.Errorf("the proof holds with bit %d changed", bit)
		}
		raw[bit/8] ^= 1 << (bit % 8)
	}
}

// FuzzHolds shows that no text proves a key for a machine that lacks it.
func FuzzHolds(f *testing.F) {
	private, public := newKey(f)
	f.Add(ProveKey(private, own))
	f.Add(base64.StdEncoding.EncodeToString(make([]byte, 96)))
	f.Add("")
	f.Fuzz(func(t *testing.T, proof string) {
		if isKeyProof(proof, public, other) {
			t.Errorf("%q holds", proof)
		}
	})
}
