//go:build system

package local

import (
	"strings"
	"testing"

	"starling.dev/starling/cmd/peer/internal/command"
)

// The error for a missing token says where to get one.
func TestJoinWithoutAToken(t *testing.T) {
	c := joinCommand(command.Build{})
	c.SetArgs([]string{"10.0.0.1"})
	c.SilenceUsage, c.SilenceErrors = true, true
	if err := c.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), "`peer invite`") {
		t.Errorf("got %v, want where a token comes from", err)
	}
}
