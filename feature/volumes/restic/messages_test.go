package restic

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// restic 0.14 gives no reason if a file vanishes between its listing and its opening. It may be back by now.
func TestAFileThatWasReplacedDuringABackupHasVanished(t *testing.T) {
	said := &messages{dir: t.TempDir(), began: time.Now().Add(-time.Hour)}
	must(t, os.WriteFile(said.dir+"/z", nil, 0o600))

	fmt.Fprintln(said, `{"message_type":"error","error":{},"item":"z"}`)
	if said.vanished != 1 || said.unreadable != 0 {
		t.Errorf("%d files have vanished, and %d are unreadable", said.vanished, said.unreadable)
	}
}

func TestABackupWithUnreadableFilesFails(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Mkdir(dir+"/data", 0o700), os.WriteFile(dir+"/data/z", nil, 0o600))
	incomplete := exec.Command("sh", "-c", "exit 3").Run()
	for line, want := range map[string]string{
		`{"message_type":"error","error":{"Op":"lstat","Path":"data/z","Err":2},"during":"archival","item":"/data/z"}`: "<nil>",
		`{"message_type":"error","error":{"message":"lstat z: no such file or directory"},"item":"/data/z"}`:           "<nil>",
		`{"message_type":"error","error":{"Op":"read","Path":"data/z","Err":5},"during":"archival","item":"/data/z"}`:  "z: input/output error",
		`{"message_type":"error","error":{"message":"read z: input/output error"},"item":"/data/z"}`:                   "z: input/output error",
		`{"message_type":"error","error":{},"item":"data/gone"}`:                                                       "<nil>",
		`{"message_type":"error","error":{},"item":"data/\ufffd"}`:                                                     "lacks files",
		`{"message_type":"error","error":{},"item":"data/z"}`:                                                          "lacks files",
		`{"message_type":"exit_error","code":3,"message":"something else"}`:                                            "something else",
	} {
		said := &messages{dir: dir, began: time.Now().Add(time.Hour)}
		fmt.Fprint(said, line[:10])
		fmt.Fprintln(said, line[10:])

		if got := fmt.Sprint(Repository{}.explain(t.Context(), incomplete, said, "backup")); !strings.Contains(got, want) {
			t.Errorf("after %s: got %s, want %s", line, got, want)
		}
	}
}

func TestAStackTraceIsLeftOut(t *testing.T) {
	const cause = "open /nas/locks/a7: operation not permitted\n"
	var said messages
	fmt.Fprint(&said, cause, "github.com/restic/restic/internal/backend/local.(*Local).Save\n",
		"\tgithub.com/restic/restic/internal/backend/local/local.go:153\nruntime.goexit\n\truntime/asm_amd64.s:1594\nunable to lock\n")
	if got := said.summary(); got != cause+"unable to lock\n" {
		t.Errorf("got %q", got)
	}
}
