//go:build system

package e2e

import (
	"context"
	"net"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/auth/login"
)

const podOnMember = `kind: Pod
name: till
spec: {require: {place: shop}, containers: {app: {image: "localhost/hello:1"}}}
`

// m1 and m2 are managers. The laptop logs in at the member m3.
func TestAMemberPassesPeopleOn(t *testing.T) {
	c, _ := newLab(t, built.peer, 3)
	check(t, c.command(t.Context(), "lab", "up", "--name", labName, "--nodes", "3", "--members", "1"))
	c.reopen(t)
	c.boot(t)
	c.plugInLaptops(t)
	c.must(t, 1, "machine", "label", "m3", "place=shop")
	alice, member := c.laptop(t, "ed25519"), c.lab.Address(3).String()
	until(t, "users are on", func() bool { return c.ask(t, 1, "", "user", "add", "alice", "--key", alice.publicKey()).code == 0 })

	alice.works(t, "", "login "+member, "logged in as alice")
	alice.works(t, podOnMember, "apply -f -")
	c.awaitReady(t, 1, "till")
	alice.works(t, "", "logs till")
	alice.works(t, "", "top", "till", "m3")
	alice.works(t, "", "image ls", "localhost/hello:1", "m3")
	alice.works(t, "", "why pod/till", "m3")

	token, err := login.Parse(c.must(t, 1, "user", "token", "ci", "--role", "viewer"))
	check(t, err)
	token.Addresses = []string{net.JoinHostPort(member, "7947")}
	token.Dialer = func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = c.lab.Within(c.lab.Nodes()+1, func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
	answers := func() (string, error) {
		peer := client.NewRemote(token.Dial)
		defer peer.Close()
		got, err := peer.Machines(t.Context(), &apiv1.MachinesRequest{})
		return got.GetView().GetMachine(), err
	}

	for i, want := range []string{"m1", "m2"} {
		until(t, want+" answers through the member", func() bool {
			got, _ := answers()
			return got == want
		})
		check(t, c.lab.Kill(t.Context(), i+1))
	}

	// The member has to give up before the caller does, or the error would be a timeout.
	if _, err := answers(); err == nil || !strings.Contains(err.Error(), "reaches no manager") {
		t.Errorf("without managers, the call ends with %v", err)
	}
}
