//go:build system

package login

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheIdentityAgentOfAHostSigns(t *testing.T) {
	key, home := strings.TrimSuffix(newSSHKey(t, "-t", "ed25519"), ".pub"), t.TempDir()
	socket, settings := filepath.Join(home, "my agent"), filepath.Join(home, "config")

	daemon := exec.CommandContext(t.Context(), "ssh-agent", "-D", "-a", socket)
	out, err := daemon.StdoutPipe()
	check(t, err)
	check(t, daemon.Start())
	t.Cleanup(func() { _ = daemon.Wait() })
	_, err = out.Read(make([]byte, 1)) // it prints once it listens
	check(t, err)
	check(t, agent(socket).command(t.Context(), "ssh-add", key).Run())
	check(t, os.Remove(key))

	ssh, err := exec.LookPath("ssh") // it ignores $HOME
	check(t, err)
	check(t, os.WriteFile(settings, fmt.Appendf(nil, "Host m1.test\n  IdentityAgent %q\n", socket), 0o600))
	check(t, os.WriteFile(filepath.Join(home, "ssh"), fmt.Appendf(nil, "#!/bin/sh\nexec %s -F %s \"$@\"\n", ssh, settings), 0o700))
	t.Setenv("PATH", home+":"+os.Getenv("PATH"))
	t.Setenv("SSH_AUTH_SOCK", "")

	if held := AgentSigners(t.Context(), home, []string{"m2.test:7947"}); len(held) > 0 {
		t.Errorf("another host has %d keys", len(held))
	}
	signer, err := FileSigner(key, AgentSigners(t.Context(), home, []string{"m1.test:7947"}))
	check(t, err)
	_, err = signer.Sign(t.Context(), []byte("hello"))
	check(t, err)
}
