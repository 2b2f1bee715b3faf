//go:build system

package remote

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/test/sshtest"
)

// The scripts stand in for a machine's programs. `make vm-test` adds real machines.
func TestMachineWithAProblemIsNotAdded(t *testing.T) {
	for _, c := range []struct{ program, script, want string }{
		{"date", "echo 1000", "its clock is wrong"},
		{"peer", "echo the firewall drops port 7947; exit 1", "the firewall drops port 7947\nFix them"},
		{"id", "echo 1000", "a password is required"},
		{"peer", `[ $1 = doctor ] || { printf '<%s>' "$@" >&2; exit 1; }`, `<install><--><--cluster=it's $HOME>`},
	} {
		all, err := create(t, Installer{Say: t.Logf}, c.program, c.script)
		if !strings.Contains(fmt.Sprint(err), c.want) || all.Current != Local {
			t.Errorf("got %v and context %s, want %q", err, all.Current, c.want)
		}
	}
}

// create creates a cluster on a host where a script replaces one program. The script's directory is $DIR.
func create(t *testing.T, in Installer, program, script string) (*Contexts, error) {
	dir := t.TempDir()
	scripts := map[string]string{"id": "echo 0", "sudo": "echo a password is required >&2; exit 1"}
	scripts[program] = script
	for _, name := range strings.Fields("id sudo systemctl containerd runc nft ip conntrack restic mkfs.xfs peer " + program) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+scripts[name]), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	all, err := Load(func(string) string { return dir })
	host := sshtest.Serve(t, "PATH="+dir+":/usr/bin:/bin", "DIR="+dir)
	if err := errors.Join(err, in.Parse([]string{host, "--cluster=it's $HOME"}, 1)); err != nil {
		t.Fatal(err)
	}
	return all, in.Create(t.Context(), all, "shop")
}

func TestARestoreOnAHostPassesItsQuestionOn(t *testing.T) {
	const peer = `case "$*" in
"restore - --decrypted") printf 'm2 still answers\nadd --yes\n' >&2; exit 4;;
install*) echo installing >&2; exit 1;;
esac`
	in := Installer{Say: t.Logf, Backup: strings.NewReader("backup")}
	_, err := create(t, in, "peer", peer)
	if api.CodeOf(err) != api.Unconfirmed || !strings.HasSuffix(err.Error(), "\nm2 still answers") {
		t.Errorf("got %v, want the host's question", err)
	}

	in.Confirmed = true
	if _, err := create(t, in, "peer", peer); !strings.Contains(fmt.Sprint(err), "installing") {
		t.Errorf("got %v, want the restore to go on", err)
	}
}

func TestAHostIsLoggedInToOnce(t *testing.T) {
	const peer = `echo $SSH_CLIENT >>$DIR/logins
[ $1 = doctor ] || { echo $(wc -l <$DIR/logins) calls, $(sort -u $DIR/logins | wc -l) login >&2; exit 1; }`
	if _, err := create(t, Installer{Say: t.Logf}, "peer", peer); !strings.Contains(fmt.Sprint(err), "3 calls, 1 login") {
		t.Error(err)
	}
}

func TestFirewallIsOpenedOnlyWithConsent(t *testing.T) {
	const peer = `case "$*" in
"doctor") echo Docker drops it; exit 1;;
"doctor -o json") echo '{"findings": [{"fix": "open it"}]}'; exit 1;;
"doctor --fix --yes") touch $DIR/fixed;;
*) ls $DIR/fixed >/dev/null && echo installing after the fix >&2; exit 1;;
esac`
	for agreed, want := range map[bool]string{false: "Docker drops it\nRun this command again with --fix", true: "installing after the fix"} {
		in := Installer{Say: t.Logf, Fix: func(_ Host, commands string) bool { return agreed && commands == "open it" }}
		if _, err := create(t, in, "peer", peer); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
