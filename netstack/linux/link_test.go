//go:build system

package linux_test

import (
	"strings"
	"testing"

	"starling.dev/starling/netstack/linux"
)

func TestDialSaysWhatIsWrong(t *testing.T) {
	needRoot(t)
	if _, err := linux.Dial(t.Context(), "", 9); err == nil || !strings.Contains(err.Error(), "refused") {
		t.Errorf("a port that nobody serves: %v", err)
	}
	if _, err := linux.Dial(t.Context(), "/nonexistent/ns", 9); err == nil || !strings.Contains(err.Error(), "/nonexistent/ns") {
		t.Errorf("a namespace that does not exist: %v", err)
	}
}
