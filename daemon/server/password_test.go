package server_test

import (
	"crypto/ed25519"
	"strings"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer/identity"
)

func TestOnlyAPersonAtATerminalSeesTheGeneratedPasswordOfBackups(t *testing.T) {
	m := newMachine(t)
	key := identity.TokenKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	token := m.as(identity.User{Name: "ci", Keys: []string{key}, Roles: []identity.Role{{Name: identity.AdminRole}}})

	for namespace, caller := range map[string]user{"person": m.admin, "pipe": m.admin, "token": token} {
		ctx, call := connect.NewClientContext(t.Context())
		if namespace != "pipe" {
			call.RequestHeader().Set(apiv1.TerminalHeader, "1")
		}
		out, err := caller.Apply(ctx, m.request(object("Volume "+namespace+"/data", "backup: {to: /srv/backups, secret: backup}")))
		must(t, err)

		said := strings.Join(out.GetWarnings(), "\n")
		password, err := m.admin.Reveal(t.Context(), &apiv1.RevealRequest{Key: keyTo(secret.Key(namespace, "backup")), Name: "password"})
		must(t, err)

		shown := strings.Contains(said, password.GetValue())
		advised := strings.Contains(said, "`peer secret reveal "+namespace+"/backup password`")
		if shown != (namespace == "person") || shown == advised || !strings.Contains(said, "outside of the cluster") {
			t.Errorf("a %s is told %q", namespace, said)
		}
	}
}
