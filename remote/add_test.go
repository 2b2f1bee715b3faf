package remote

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/remote/sshtest"
)

// The scripts stand in for a machine's programs. `make vm-test` adds real machines.
func TestMachineWithAProblemIsNotAdded(t *testing.T) {
	for _, c := range []struct{ program, script, want string }{
		{"date", "echo 1000", "its clock is wrong"},
		{"peer", "echo the firewall drops port 7947; exit 1", "the firewall drops port 7947\nFix them"},
		{"id", "echo 1000", "a password is required"},
		{"peer", `[ $1 = doctor ] || { printf '<%s>' "$@" >&2; exit 1; }`, `<install><--><--cluster=it's $HOME>`},
	} {
		dir := t.TempDir()
		scripts := map[string]string{"id": "echo 0", "sudo": "echo a password is required >&2; exit 1"}
		scripts[c.program] = c.script
		for _, name := range strings.Fields("id sudo systemctl containerd runc nft ip conntrack peer " + c.program) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+scripts[name]), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		in := Installer{Say: t.Logf}
		all, err := Load(func(string) string { return dir })
		if err := errors.Join(err, in.Parse([]string{sshtest.Serve(t, "PATH="+dir+":/usr/bin:/bin"), "--cluster=it's $HOME"}, 1)); err != nil {
			t.Fatal(err)
		}
		if err := in.Create(t.Context(), all, "shop"); !strings.Contains(fmt.Sprint(err), c.want) || all.Current != Local {
			t.Errorf("got %v and context %s, want %q", err, all.Current, c.want)
		}
	}
}
