package server_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/peer/identity"
)

// Exec ends each command at once, with the number of its arguments.
func (noContainers) Exec(_ context.Context, _, _ string, e oci.ExecSpec) (uint32, error) {
	return uint32(len(e.Args)), nil
}

// runLike runs a one-off command like an app of the namespace shop, and returns the error that ends its stream.
func (u user) runLike(kind, name string) error {
	u.m.t.Helper()
	stream, err := u.RunOneOff(u.m.t.Context())
	must(u.m.t, err)
	defer stream.CloseResponse()
	start := &apiv1.ExecStart{Key: &apiv1.Key{Kind: kind, Namespace: "shop", Name: name}, Args: []string{"a", "b"}}
	must(u.m.t, errors.Join(stream.Send(&apiv1.ExecInput{Start: start}), stream.CloseRequest()))

	for code := uint32(0); ; {
		out, err := stream.Receive()
		if errors.Is(err, io.EOF) && code == 2 {
			return nil
		}
		if err != nil {
			return err
		}
		code = out.GetExitCode()
	}
}

func TestAOneOffCommandTakesTheRightsOfExec(t *testing.T) {
	const variable = "env: {P: '${secret/smb:password}'}"
	m := newMachine(t)
	bob := m.operator("shop")
	m.admin.apply(
		object("Secret shop/smb", "values: {password: p}"), workload("Pod shop/agent", variable+", security: {privileged: true}"),
		workload("Deployment shop/web", variable), workload("Job shop/report", "args: [x]", "manual: true"),
	)

	bob.mayNot(m.request(workload("Pod shop/copy", variable)), "the privileged pod/shop/agent uses secret/shop/smb")
	must(t, bob.runLike("Deployment", "web"))
	must(t, bob.runLike("Job", "report"))
	must(t, m.admin.runLike("Pod", "agent"))

	denied(t, "a privileged app", bob.runLike("Pod", "agent"), "security.privileged")
	denied(t, "another namespace", m.operator("bank").runLike("Deployment", "web"), "enter containers")
	viewer := m.user("carol", identity.Role{Name: "viewer", Namespace: "shop"})
	denied(t, "a viewer", viewer.runLike("Deployment", "web"), "enter containers")
	if err := bob.runLike("Secret", "smb"); err == nil || !strings.Contains(err.Error(), "has no containers") {
		t.Errorf("a secret: got %v, want a refusal", err)
	}
}

func TestAOneOffCommandCountsAgainstTheQuotaWhileItRuns(t *testing.T) {
	m := newMachine(t)
	bob := m.operator("shop")
	m.admin.apply("{kind: Namespace, name: shop, spec: {quota: {pods: 2}}}", workload("Deployment shop/web", "args: [x]"))
	for range 2 {
		must(t, bob.runLike("Deployment", "web"))
	}

	bob.apply(workload("Pod shop/other", "args: [x]"))
	if err := bob.runLike("Deployment", "web"); err == nil || !strings.Contains(err.Error(), "the quota for pods is 2") {
		t.Errorf("got %v, want a refusal by the quota", err)
	}
}
