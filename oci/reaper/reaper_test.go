package reaper

import (
	"fmt"
	"os"
	"os/exec"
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
		{"terminal", "test -t 0 && echo yes >/dev/tty", "yes\n<nil>"},
	} {
		out, err := exec.Command(os.Args[0], "reaper", c.stdin, "sh", "-c", c.script).Output()
		if got := fmt.Sprint(string(out), err); got != c.want {
			t.Errorf("%s: got %q, want %q", c.script, got, c.want)
		}
	}
}
