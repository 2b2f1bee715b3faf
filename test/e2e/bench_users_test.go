//go:build system

package e2e

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/auth/login"
)

// BenchmarkUserWrites compares the median time of a write by an operator, over TLS and with its audit record, with that of root's on
// the socket. Both write through the same machine of three, in turns, over open connections. The second round has
// workloads in the namespace, since the check of an operator's rights depends on them.
func BenchmarkUserWrites(b *testing.B) {
	c, _ := newLab(b, built.peer, 3)
	c.boot(b)
	key := filepath.Join(b.TempDir(), "id")
	if a := finish(b, exec.CommandContext(b.Context(), "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)); a.code != 0 {
		b.Fatal(a)
	}
	until(b, "users are on", func() bool { return c.ask(b, 1, "", "user", "add", "alice", "--key", key+".pub").code == 0 })

	token, err := login.Parse(c.must(b, 1, "user", "token", "ci", "--role", "operator", "--namespace", "shop"))
	if err != nil {
		b.Fatal(err)
	}
	token.Addresses = []string{net.JoinHostPort(c.lab.Address(1).String(), "7947")}
	token.Dialer = func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = c.lab.Within(2, func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}

	root, user := c.lab.Client(1), client.NewRemote(token.Dial)
	b.Run("empty", func(b *testing.B) { compareWrites(b, root, user, "first") })
	addDeployments(b, root, 500)
	b.Run("beside500Deployments", func(b *testing.B) { compareWrites(b, root, user, "second") })
}

// addDeployments adds deployments without pods to the operator's namespace.
func addDeployments(b *testing.B, root apiv1connect.StarlingClient, count int) {
	for i := range count {
		edit := &apiv1.Edit{
			Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: fmt.Sprint("d", i)},
			Fields: api.Fields{"spec.replicas": "0", "spec.containers.app.image": api.Str(helloImage)},
		}
		if _, err := root.Apply(b.Context(), &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}}); err != nil {
			b.Fatal(err)
		}
	}
}

// compareWrites creates configs whose names begin with a prefix, and reports the medians.
func compareWrites(b *testing.B, root, user apiv1connect.StarlingClient, prefix string) {
	const writes = 2000
	var byRoot, byUser []float64
	for i := range writes {
		byRoot = append(byRoot, writeConfig(b, root, fmt.Sprint(prefix, "-root-", i)))
		byUser = append(byUser, writeConfig(b, user, fmt.Sprint(prefix, "-user-", i)))
	}
	slices.Sort(byRoot)
	slices.Sort(byUser)

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(byUser[writes/2], "ms")
	b.ReportMetric(byRoot[writes/2], "baseline-ms")
	b.ReportMetric(byUser[writes/2]/byRoot[writes/2], "ratio(target:1.15)")
}

// writeConfig creates a small config, and returns the milliseconds until a second machine has it.
func writeConfig(b *testing.B, peer apiv1connect.StarlingClient, name string) float64 {
	edit := &apiv1.Edit{
		Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: &apiv1.Key{Kind: "Config", Namespace: "shop", Name: name},
		Fields: api.Fields{"spec.values.a": api.Str(name)},
	}

	began := time.Now()
	if got, err := peer.Apply(b.Context(), &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}}); err != nil || got.GetHeldBy() == "" {
		b.Fatal(got, err)
	}
	return time.Since(began).Seconds() * 1000
}
