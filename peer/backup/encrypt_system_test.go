//go:build system

package backup

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"
)

func TestOnlyItsOwnerOpensABackup(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"alice", "mallory"} {
		if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-a", "1", "-N", name+"'s", "-f", name).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	typed := func(name string) Ask { return func(string) (string, error) { return name + "'s", nil } }
	for _, keys := range [][]string{nil, {"alice.pub"}} {
		to, err := Recipients(keys, typed("alice"))
		if err = errors.Join(err, Save("backup", strings.NewReader("the state"), to)); err != nil {
			t.Fatal(err)
		}
		if Save("backup", iotest.ErrReader(io.ErrUnexpectedEOF), to) == nil {
			t.Error("an incomplete backup has replaced the last one")
		}
		if Save("alice", strings.NewReader("the state"), to) == nil {
			t.Fatal("a backup has replaced a private key")
		}
		file, _ := os.ReadFile("backup")
		if _, err := identities("alice.pub", nil); err == nil || !strings.Contains(err.Error(), "is a public key") {
			t.Errorf("a public key as the identity: %v", err)
		}
		if _, err := Decrypt(bytes.NewReader(file), "mallory", typed("mallory")); err == nil || !strings.Contains(err.Error(), "does not open") {
			t.Errorf("%v: mallory gets %v", keys, err)
		}
		plain, err := Decrypt(bytes.NewReader(file), "alice", typed("alice"))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(plain); string(got) != "the state" {
			t.Errorf("%v: alice gets %q, %v", keys, got, err)
		}
	}
}
