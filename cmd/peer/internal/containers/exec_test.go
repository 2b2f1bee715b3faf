package containers

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestExecRefusesTextThatTheAPICannotCarry(t *testing.T) {
	for _, start := range []*apiv1.ExecStart{{Args: []string{"echo", "\xff"}}, {Args: []string{"env"}, Env: []string{"A=\xff"}}} {
		if err := completeExec(start); err == nil || !strings.Contains(err.Error(), "must be UTF-8") {
			t.Errorf("%q, %q: %v", start.GetArgs(), start.GetEnv(), err)
		}
	}
}
