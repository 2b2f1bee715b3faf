package cluster

import (
	"bytes"
	"os"
	"testing"

	"starling.dev/starling/peer/backup"
)

func TestARestoreWarnsOfAnotherVersion(t *testing.T) {
	file, err := os.ReadFile("../../../../daemon/home/testdata/v0.1.0/backup.gz")
	if err != nil {
		t.Fatal(err)
	}

	for own, want := range map[string]bool{backup.VersionOf(bytes.NewReader(file)): false, "0.0.9": true} {
		warned := false
		noteVersion(file, own, func(string, ...any) { warned = true })
		if warned != want {
			t.Errorf("version %s: warned %t, want %t", own, warned, want)
		}
	}
}
