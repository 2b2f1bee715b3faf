package secrets

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestImportRefusesWithoutQuotingValues(t *testing.T) {
	for _, content := range []string{"A=pa$hunter2", `A="pa${hunter2}"`, `A="hunter2`, "hunter2!", ""} {
		file := filepath.Join(t.TempDir(), ".env")
		if err := os.WriteFile(file, []byte(content+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := (Secret{}).Import(t.Context(), file); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", content, err)
		}
	}
}

func TestFailedPipeReplacesNoValue(t *testing.T) {
	for _, input := range []string{"", "\n", "\r\n"} {
		if (Secret{}).Set(t.Context(), "password", strings.NewReader(input)) == nil {
			t.Errorf("%q is accepted", input)
		}
	}
}

func TestAnEndlessValueIsRefusedBeforeItIsSent(t *testing.T) {
	if err := (Secret{}).Set(t.Context(), "password", rand.Reader); !strings.Contains(fmt.Sprint(err), "limit of 8 MiB") {
		t.Errorf("got %v, want the limit", err)
	}
}
