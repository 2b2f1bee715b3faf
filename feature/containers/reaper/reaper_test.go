package reaper

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "reaper" {
		fmt.Print(Run(os.Args[2:]))
		return
	}
	m.Run()
}

func TestProgramGetsItsInputAndSignals(t *testing.T) {
	for _, c := range []struct{ stdin, script, want string }{
		{"", "cat; exit 3", "exit status 3"},
		{"open", "kill -USR1 $PPID; read line", "exit status 138"},
		{"", "(sleep 0 &); trap 'echo got; exit 0' TERM; kill $PPID; while :; do :; done", "got\n<nil>"},
		{"terminal", "echo $TERM $0; seq 20000 | tail -n 1; exit 7", "xterm sh\n20000\nexit status 7"},
		{"terminal", "test -t 0 && echo yes >/dev/tty", "yes\n<nil>"},
	} {
		cmd := exec.Command(os.Args[0], "reaper", c.stdin, "sh", "-c", c.script)
		cmd.Env = []string{"PATH=/absent::" + os.Getenv("PATH")}
		out, err := cmd.Output()
		if got := fmt.Sprint(string(out), err); got != c.want {
			t.Errorf("%s: got %q, want %q", c.script, got, c.want)
		}
	}
}

func TestInstalledReaperPassesOnAllOutputAndNamesFaults(t *testing.T) {
	dir := t.TempDir()
	file, text := filepath.Join(dir, "reaper"), filepath.Join(dir, "text")
	for _, name := range []string{file, text} {
		if err := os.WriteFile(name, []byte("no program"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := Install(file); err != nil {
		t.Fatal(err)
	}

	out, err := exec.Command(file, "reaper", "terminal", "seq", "100000").Output()
	if err != nil || strings.Count(string(out), "\n") != 100000 || !strings.HasSuffix(string(out), "\n100000\n") {
		t.Errorf("%d bytes, %v", len(out), err)
	}

	for program, want := range map[string]string{
		"absent":  `exec: "absent": executable file not found in $PATH`,
		"/absent": "fork/exec /absent: no such file or directory",
		dir:       "permission denied",
		text:      "exec format error",
	} {
		for _, stdin := range []string{"", "terminal"} {
			out, err := exec.Command(file, "reaper", stdin, program).CombinedOutput()
			if fmt.Sprint(err) != "exit status 1" || !strings.HasSuffix(string(out), want+"\n") {
				t.Errorf("%s: got %q, %v; want %q", program, out, err, want)
			}
		}
	}
}
