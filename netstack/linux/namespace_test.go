package linux_test

import (
	"os"
	"os/exec"
	"testing"

	"starling.dev/starling/netstack/linux"
)

func TestNamespaceIsRemovedAfterAnotherProgramMadeOne(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting needs root")
	}
	if os.Getenv("EMPTY_RUN") == "" {
		script := `mount -t tmpfs none /run && EMPTY_RUN=1 "$0" -test.run "$1"`
		if out, err := exec.Command("unshare", "--mount", "sh", "-c", script, os.Args[0], t.Name()).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	ours := linux.DefaultNamespaces + "/ours"
	if _, _, err := linux.MakeNamespace(ours); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("ip", "netns", "add", "theirs").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := linux.RemoveNamespace(ours); err != nil {
		t.Error(err)
	}
}
