package client

import (
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
)

// Fixes returns the shell commands that repair the doctor's findings, in order. Findings may share commands. Such
// a command is repeated only after a new one of its finding, whose effect it may have to save.
func Fixes(got *apiv1.DoctorResponse) (commands []string) {
	for _, f := range got.GetFindings() {
		lines := slices.DeleteFunc(strings.Split(f.GetFix(), "\n"), func(line string) bool { return line == "" })
		if i := slices.IndexFunc(lines, func(line string) bool { return !slices.Contains(commands, line) }); i >= 0 {
			commands = append(commands, lines[i:]...)
		}
	}
	return commands
}
