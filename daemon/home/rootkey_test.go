package home

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAMachineWithTheRootKeyIsNotDemoted(t *testing.T) {
	for _, name := range []string{"root.key", "earlier/root.key"} {
		data := t.TempDir()
		if err := RefuseRootKey(data, "m1"); err != nil {
			t.Errorf("without the key: %v", err)
		}

		file := filepath.Join(data, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := RefuseRootKey(data, "m1"); err == nil || !strings.Contains(err.Error(), "Move "+file) {
			t.Errorf("with %s: %v", name, err)
		}
	}
}
