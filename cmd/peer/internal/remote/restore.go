package remote

import (
	"context"
	"errors"
	"strings"

	"starling.dev/starling/api"
)

// oldMachineAnswers is the exit code with which `peer restore` asks for consent.
const oldMachineAnswers = 4

// restore restores the backup on a host, and returns the output.
func (in Installer) restore(ctx context.Context, h Host) (string, error) {
	script := "peer restore - --decrypted" + in.homeFlags()
	if in.Confirmed {
		script += " --yes"
	}

	said, err := h.run(ctx, in.Backup, script)
	failed, ok := errors.AsType[*scriptError](err)
	if !ok || failed.code != oldMachineAnswers {
		return said, err
	}

	fault := api.Errorf(api.Unconfirmed, "%s: nothing was restored", h)
	lines := strings.Split(strings.TrimSpace(failed.said), "\n")
	for _, line := range lines[:len(lines)-1] { // the last one says that the host has no terminal
		fault.Problems = append(fault.Problems, api.Problem{Message: line})
	}
	return "", fault
}

// homeFlags returns the flags that decide where and under which name the machine keeps its membership.
func (in Installer) homeFlags() string {
	var flags []string
	for _, f := range in.flags {
		if strings.HasPrefix(f, "--data=") || strings.HasPrefix(f, "--machine-id=") || strings.HasPrefix(f, "--name=") {
			flags = append(flags, f)
		}
	}
	return quote(flags...)
}
