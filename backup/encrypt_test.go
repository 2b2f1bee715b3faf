package backup

import (
	"strings"
	"testing"
)

func TestPlainFileCannotReplaceABackup(t *testing.T) {
	if _, err := Decrypt(strings.NewReader("another state"), "", nil); err == nil {
		t.Error("the file is accepted without a passphrase")
	}
}
