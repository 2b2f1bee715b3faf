package cli

import (
	"strings"
	"testing"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/peer/identity"
)

func TestTheRecoveryKeyIsNoInvitation(t *testing.T) {
	invitation := login.Invitation(identity.ClusterID{}, [32]byte{}, []string{"127.0.0.1:1"})
	key := invitation
	key.Seed = make([]byte, 32)

	for given, want := range map[string]string{
		login.RecoveryLabel + key.String(): "the secret recovery key, not the invitation",
		key.String():                       "a token or a recovery key",
	} {
		(&fake{}).inContext(t, t.TempDir(), "", "login "+given).wantErr(t, exit.Error, want)
		if _, err := credentialIn(given); err != nil {
			t.Errorf("the key is refused as a token: %v", err)
		}
	}
	if _, err := credentialIn(invitation.String()); err == nil || !strings.Contains(err.Error(), "holds an invitation") {
		t.Errorf("an invitation as a token: %v", err)
	}
}

func credentialIn(token string) (*login.Credential, error) {
	env := map[string]string{command.TokenEnv: token}
	return quiet(func(name string) string { return env[name] }).Conn.Credential()
}
