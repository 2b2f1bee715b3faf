package login

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"testing"
	"time"

	"starling.dev/starling/peer/identity"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newKey(t testing.TB) ed25519.PrivateKey {
	t.Helper()
	key, err := identity.NewKey(rand.Reader)
	check(t, err)
	return key
}

func FuzzCredential(f *testing.F) {
	token := Invitation(identity.ClusterID{1}, [32]byte{2}, []string{"m1:7947"})
	f.Add(token.String(), []byte(`{"a":[""],"c":"AAAAAAAAAAAAAAAAAAAAAA==","r":[""]}`))
	token.Seed = newKey(f).Seed()
	f.Add(token.String(), []byte(`{}`))

	f.Fuzz(func(t *testing.T, text string, payload []byte) {
		// Fuzzing can't guess checksums, so the payload behind one is tried separately.
		for _, text := range []string{text, encode(secretPrefix, payload)} {
			got, err := Parse(text)
			if err != nil {
				continue
			}
			if again, err := Parse(got.String()); len(got.String()) <= maxText && (err != nil || !bytes.Equal(again.Seed, got.Seed)) {
				t.Fatalf("%q was read as %+v, and that as %+v, %v", text, got, again, err)
			}
		}
	})
}

func FuzzHello(f *testing.F) {
	var seed bytes.Buffer
	signature := "-----BEGIN SSH SIGNATURE-----\nU1NIU0lHAAAAAQ==\n-----END SSH SIGNATURE-----\n"
	check(f, send(&seed, hello{Offer: []string{"SHA256:x"}, Grant: &Grant{Expires: 1, Signature: []byte(signature)}}))
	f.Add(seed.Bytes())
	key := newKey(f).Public().(ed25519.PublicKey)

	f.Fuzz(func(t *testing.T, raw []byte) {
		var h hello
		if receive(bytes.NewReader(raw), maxHello, &h) != nil {
			return
		}
		_ = checkClock(h, time.Now())
		if _, err := visitorOf(h, nil, key, time.Now()); err == nil && h.Grant != nil {
			t.Fatalf("%q has a valid grant for a fresh key", raw)
		}
	})
}
