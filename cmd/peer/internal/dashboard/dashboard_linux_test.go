package dashboard

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheBrowserHasItsOwnSession(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	defer openInBrowser([]string{"sh", "-c", `cut -d ' ' -f 6 /proc/$$/stat >"$0"`, pipe}, "http://127.0.0.1/")()

	printed, err := os.ReadFile(pipe)
	own, _ := unix.Getsid(0) // it can't fail for the process itself
	if session := strings.TrimSpace(string(printed)); err != nil || session == "" || session == fmt.Sprint(own) {
		t.Errorf("the browser has the session %q, and the command %d: %v", session, own, err)
	}
}
