//go:build system

package login

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

// newSSHKey returns the public file of a key that OpenSSH has made.
func newSSHKey(t *testing.T, args ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "id")
	check(t, exec.CommandContext(t.Context(), "ssh-keygen", append([]string{"-q", "-N", "", "-f", file}, args...)...).Run())
	return file + ".pub"
}

func readKey(t *testing.T, file string) (string, error) {
	t.Helper()
	raw, err := os.ReadFile(file)
	check(t, err)
	return ParseKey(string(raw))
}

// cluster is a machine with the user alice.
type cluster struct {
	key   ed25519.PrivateKey
	log   *identity.Log
	alice Signer
	// ahead is how far the machine's clock is ahead.
	ahead atomic.Int64
}

func newCluster(t *testing.T, keyType string) *cluster {
	t.Helper()
	c, file := &cluster{key: newKey(t)}, newSSHKey(t, "-t", keyType)
	key, err := readKey(t, file)
	check(t, err)
	c.alice, err = FileSigner(file, nil)
	check(t, err)

	c.log, err = identity.Begin(identity.BeginConfig{Name: "shop", MachineName: "m1", RootKey: newKey(t), MachineKey: c.key}, rand.Reader)
	check(t, err)
	admin := identity.UserChange{Name: "alice", Create: true, AddKeys: []string{key}}
	_, err = c.log.Lock(c.key, 0, identity.Lock{Recovery: newKey(t).Public().(ed25519.PublicKey), Admin: admin})
	check(t, err)
	return c
}

// serve opens a door on loopback that shows a key and the log as it is now, and returns its address.
func (c *cluster) serve(t *testing.T, key ed25519.PrivateKey) string {
	t.Helper()
	trust, proof := c.log.Snapshot(), Proof{Genesis: c.log.Genesis(), Records: c.log.Since(0)}
	door := NewDoor(DoorConfig{
		Trust: func() *identity.Snapshot { return trust }, Proof: func(context.Context) (Proof, error) { return proof, nil },
		Now: func() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }, Refused: func(string, error) {},
	})
	config, err := identity.ServerConfig(key, trust, identity.ALPNUser)
	check(t, err)
	l, err := tls.Listen("tcp", "127.0.0.1:0", config)
	check(t, err)
	t.Cleanup(func() { check(t, l.Close()) })

	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go door.Serve(t.Context(), conn.(*tls.Conn), func() {})
		}
	}()
	return l.Addr().String()
}

func (c *cluster) signIn(t *testing.T, to Credential, life time.Duration) (Credential, error) {
	t.Helper()
	stranger, err := FileSigner(newSSHKey(t, "-t", "ed25519"), nil)
	check(t, err)
	stranger.Sign = nil // a key that the cluster doesn't know must not be asked to sign

	got, err := SignIn(t.Context(), to, []Signer{stranger, c.alice}, time.Now(), life)
	return got.Credential, err
}

func dial(t *testing.T, c Credential) error {
	t.Helper()
	parsed, err := Parse(c.String())
	check(t, err)
	conn, err := parsed.Dial(t.Context())
	if err != nil {
		return err
	}
	return conn.Close()
}

func fails(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q", err, want)
	}
}

func TestLoginWithEachTypeOfKey(t *testing.T) {
	for _, keyType := range []string{"ed25519", "ecdsa", "rsa"} {
		c := newCluster(t, keyType)
		got, err := c.signIn(t, Credential{}.At(c.serve(t, c.key)), time.Hour)
		check(t, err)
		check(t, dial(t, got))
	}
}

func TestAGrantWorksOnlyAsItWasSigned(t *testing.T) {
	c := newCluster(t, "ed25519")
	got, err := c.signIn(t, Credential{}.At(c.serve(t, c.key)), time.Hour)
	check(t, err)

	otherKey, longer, bare := got, got, got
	otherKey.Seed = newKey(t).Seed()
	longer.Grant = &Grant{Expires: got.Grant.Expires + 1, Signature: got.Grant.Signature}
	bare.Grant = nil
	for _, changed := range []Credential{otherKey, longer, bare} {
		if err := dial(t, changed); api.CodeOf(err) != api.LoginRefused {
			t.Errorf("%+v: %v", changed, err)
		}
	}
}

func TestTheMachinesClockEndsALogin(t *testing.T) {
	c := newCluster(t, "ed25519")
	to := Credential{}.At(c.serve(t, c.key))
	_, err := c.signIn(t, to, 2*MaxLife)
	fails(t, err, "would last longer")
	got, err := c.signIn(t, to, time.Hour)
	check(t, err)

	c.ahead.Store(int64(2 * time.Hour))
	fails(t, dial(t, got), "the login of alice expired")
	fails(t, dial(t, got), "this computer's clock shows")
	_, err = c.signIn(t, to, time.Hour)
	fails(t, err, "this computer's clock shows")
}

func TestAClientTrustsOnlyMembersThatKnowItsAnchors(t *testing.T) {
	c, other := newCluster(t, "ed25519"), newCluster(t, "ed25519")
	outdated := c.serve(t, c.key)
	_, err := c.log.ChangeUser(c.key, 0, identity.UserChange{Name: "bob", Create: true})
	check(t, err)
	current := c.serve(t, c.key)
	got, err := c.signIn(t, Credential{}.At(current), time.Hour)
	check(t, err)

	closed, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, closed.Close())
	bad := map[string]string{
		outdated: "lacks changes", c.serve(t, newKey(t)): "no member", other.serve(t, other.key): "another cluster",
		closed.Addr().String(): "is the peer running",
	}
	for address, want := range bad {
		got.Addresses = []string{address}
		fails(t, dial(t, got), want)
		got.Addresses = []string{address, current}
		check(t, dial(t, got))
	}
}

func TestKeysThatAreRefused(t *testing.T) {
	file := newSSHKey(t, "-t", "ed25519")
	good, err := readKey(t, file)
	check(t, err)

	_, err = readKey(t, strings.TrimSuffix(file, ".pub"))
	fails(t, err, "private key")
	_, err = readKey(t, newSSHKey(t, "-t", "rsa", "-b", "1024"))
	fails(t, err, "too weak")
	_, err = ParseKey(`from="192.0.2.1" ` + good)
	fails(t, err, "has options")
	_, err = ParseKey(identity.TokenKey(make([]byte, ed25519.PublicKeySize)))
	fails(t, err, "not a public SSH key")
}

func TestALoginForOneAddressKeepsNoOther(t *testing.T) {
	c := newCluster(t, "ed25519")
	given, others := c.serve(t, c.key), []string{"127.0.0.1:1"}
	got, err := c.signIn(t, Credential{Addresses: others, Only: true}.At(given), time.Hour)
	check(t, err)
	stored, err := Parse(got.String())
	check(t, err)

	renewed := resultOf(stored, session{address: given, log: c.log, welcome: welcome{Addresses: others}}).Credential
	if want := []string{given}; !slices.Equal(stored.Addresses, want) || !slices.Equal(renewed.Addresses, want) {
		t.Errorf("the login has %v, and after a renewal %v", stored.Addresses, renewed.Addresses)
	}
}
