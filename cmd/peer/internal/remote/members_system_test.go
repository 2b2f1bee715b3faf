//go:build system

package remote

import (
	"fmt"
	"strings"
	"testing"
)

func TestAClusterDoesNotBeginWithAMember(t *testing.T) {
	if _, err := create(t, Installer{Say: t.Logf, Member: true}, "peer", ""); !strings.Contains(fmt.Sprint(err), "needs a manager") {
		t.Error(err)
	}
}
