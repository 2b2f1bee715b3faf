package manual

import (
	"os"
	"testing"
)

// KeepCurrent fails the test unless a generated page has the wanted text. With rewrite, it writes that first.
func KeepCurrent(t *testing.T, file, want string, rewrite bool) {
	t.Helper()
	if rewrite {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is not current; run make reference", file)
	}
}
