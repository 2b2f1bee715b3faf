//go:build system

package remote

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	"starling.dev/starling/test/sshtest"
)

// calling is a peer that agrees to call any address.
type calling struct{ apiv1connect.StarlingClient }

func (calling) Invite(_ context.Context, req *apiv1.InviteRequest) (*apiv1.InviteResponse, error) {
	return &apiv1.InviteResponse{Token: "calls-" + req.GetCall(), Call: req.GetCall()}, nil
}

func TestHostBehindNATJoinsAtTheAddressesOfSSH(t *testing.T) {
	dir := t.TempDir()
	host := Host(sshtest.Serve(t, "PATH="+dir+":/usr/bin:/bin", "DIR="+dir))
	ssh, err := exec.LookPath("ssh")
	if err != nil {
		t.Fatal(err)
	}

	// Only the names that `ssh -G` reports are public. Nothing is sent to them.
	scripts := map[string]string{
		"ssh":  `case "$*" in -G*front) echo hostname 203.0.113.1;; -G*) echo hostname 203.0.113.2;; *) exec ` + ssh + ` "$@";; esac`,
		"id":   "echo 0",
		"peer": `echo "$(cat) $*" >>$DIR/joins; case "$*" in *--wait*) ;; *) echo "code: ` + api.MachineUnreachable + `"; exit 1;; esac`,
	}
	for name, script := range scripts {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))

	in := Installer{Say: t.Logf, known: []Host{"root@front"}, flags: []string{"--stream-port=9000"}}
	err = in.joinAcrossNAT(t.Context(), host, &client.Client{StarlingClient: calling{}}, &apiv1.InviteRequest{}, errors.New("unreachable"))
	joins, unread := os.ReadFile(filepath.Join(dir, "joins"))
	if err := errors.Join(err, unread); err != nil {
		t.Fatal(err)
	}

	const each = "calls-203.0.113.2:9000 join --no-run --token - --replace= "
	if want := each + "203.0.113.1\n" + each + "--wait=20s --stream-port=9000"; strings.TrimSpace(string(joins)) != want {
		t.Errorf("the host ran:\n%s\nwant:\n%s", joins, want)
	}
}

func TestForwardedPortIsNoAddressOfAHost(t *testing.T) {
	if got := Host(sshtest.Serve(t)).address(t.Context()); got != "" {
		t.Errorf("got %q", got)
	}
}
