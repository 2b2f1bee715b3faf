package client

import (
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
)

// Fixes returns the shell commands that repair the doctor's findings, in order. Findings may share commands, and each
// is returned once.
func Fixes(got *apiv1.DoctorResponse) (commands []string) {
	for _, f := range got.GetFindings() {
		for line := range strings.SplitSeq(f.GetFix(), "\n") {
			if line != "" && !slices.Contains(commands, line) {
				commands = append(commands, line)
			}
		}
	}
	return commands
}
