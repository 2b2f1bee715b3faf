package backup

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
)

func TestPlainFileCannotReplaceABackup(t *testing.T) {
	if _, err := Decrypt(strings.NewReader("another state"), "", nil); err == nil {
		t.Error("the file is accepted without a passphrase")
	}
}

func TestAPostQuantumKeyOpensItsBackup(t *testing.T) {
	key, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(key.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	to, err := Recipients([]string{key.Recipient().String()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var sealed bytes.Buffer
	if err := Encrypt(&sealed, strings.NewReader("state"), to); err != nil {
		t.Fatal(err)
	}

	plain, err := Decrypt(&sealed, file, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(plain); string(got) != "state" {
		t.Errorf("got %q, %v; want the backup", got, err)
	}
}

func TestAnEndlessFileIsNoBackup(t *testing.T) {
	if _, err := ReadAll(io.MultiReader(strings.NewReader("other"), rand.Reader)); !strings.Contains(fmt.Sprint(err), "not a file that") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestAHugeFileIsNoKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, make([]byte, 2<<20), 0o600); err != nil {
		t.Fatal(err)
	}

	_, public := Recipients([]string{file}, nil)
	_, private := identities(file, nil)
	for _, err := range []error{public, private} {
		if !strings.Contains(fmt.Sprint(err), "limit of 1 MiB") {
			t.Errorf("got %v, want the limit", err)
		}
	}
}
