package server_test

import (
	"strings"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer/identity"
)

func TestAFurtherPasswordInClearTextIsRefused(t *testing.T) {
	m := newMachine(t)
	for _, env := range []string{"DB_PASSWORD: made-up", "DB_PASSWORD: x", "DB_URL: 'postgres://shop:made-up@db/shop'"} {
		name, _, _ := strings.Cut(env, ":")
		req := m.request(workload("Deployment shop/web", "env: {"+env+"}"))
		_, planned := m.admin.Plan(t.Context(), req)
		_, applied := m.admin.Apply(t.Context(), req)
		for _, err := range []error{planned, applied} {
			if err == nil || strings.Contains(err.Error(), "made-up") || !strings.Contains(err.Error(), "peer secret set shop/web "+name) ||
				!strings.Contains(err.Error(), name+`: "${secret/web:`+name+`}"`) {
				t.Errorf("%s: %v", env, err)
			}
		}
	}

	m.admin.apply(workload("Deployment shop/web", "env: {DB_PASSWORD: '${secret/web:x}', DB_PASSWORD_FILE: /run/x, USE_TOKEN: 'true'}"))
}

func TestAPasswordThatTheNamespaceShowsAlreadyIsAdmitted(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Config shop/old", "values: {x: made-up}"))
	m.admin.apply(workload("Deployment shop/web", "env: {DB_PASSWORD: made-up}"))
	m.admin.apply(object("Config shop/old", "values: {x: other}"))
	m.admin.apply(workload("Deployment shop/web", "env: {DB_PASSWORD: made-up}", "replicas: 2"))

	if _, err := m.admin.Apply(t.Context(), m.request(workload("Job bank/other", "env: {DB_PASSWORD: made-up}"))); err == nil {
		t.Error("another namespace takes the password")
	}

	moved := m.admin.write(m.request(workload("Deployment shop/web", "env: {DB_PASSWORD: '${secret/web:x}'}")))
	_, err := m.admin.Rollback(t.Context(), &apiv1.RollbackRequest{ChangeSet: moved.GetChangeSet()})
	must(t, err)
}

func TestRawOutputTakesTheRightToReveal(t *testing.T) {
	m := newMachine(t)
	read := func(u user, key *apiv1.Key) error {
		lines, err := u.Logs(t.Context(), &apiv1.LogsRequest{Key: key, All: true, Raw: true})
		must(t, err)
		defer lines.Close()
		lines.Receive()
		return lines.Err()
	}
	shop, bob := &apiv1.Key{Namespace: "shop"}, m.operator("shop")

	denied(t, "a viewer's call", read(m.user("eve", identity.Role{Name: "viewer"}), shop), "reveal")
	if err := read(bob, shop); connect.CodeOf(err) == connect.CodePermissionDenied {
		t.Errorf("an operator gets %v", err)
	}

	m.admin.apply(object("Secret shop/smb", "values: {username: u, password: p}"),
		workload("Pod shop/files", "mounts: {s: {path: /s, share: 'smb://files.example/s', credentials: smb}}"))
	denied(t, "an operator's call", read(bob, shop), "privileged")
}
