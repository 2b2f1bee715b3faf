package login

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

func TestTheUseOfATokenOutlastsARestartButNotTheToken(t *testing.T) {
	file, now := filepath.Join(t.TempDir(), "uses"), time.Now()
	old := identity.User{Name: "ci", Record: crdt.ID{1}, Expires: now.Add(time.Hour)}
	renewed := identity.User{Name: "ci", Record: crdt.ID{2}, Expires: now.Add(time.Hour)}
	OpenTokenUses(file, slog.Default()).Note(old, []identity.User{old}, now)

	uses := OpenTokenUses(file, slog.Default())
	if !uses.Last(old).Equal(now) || !uses.Last(renewed).IsZero() {
		t.Errorf("the token was used at %v, and its successor at %v", uses.Last(old), uses.Last(renewed))
	}

	uses.Note(renewed, []identity.User{renewed}, now)
	if !uses.Last(old).IsZero() {
		t.Error("a removed token is remembered")
	}
}
