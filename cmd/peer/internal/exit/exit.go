// Package exit defines the exit codes of all commands.
package exit

import (
	"fmt"

	"github.com/spf13/cobra"
)

// Exit codes of all commands. exec ends the exit code of its command.
const (
	OK          = 0
	Error       = 1
	Difference  = 2
	Progressing = 3
	Blocked     = 4
	Failed      = 5
	Unable      = 6
	Findings    = 7
	NotInForce  = 8
	TimedOut    = 124
	NotRunnable = 126 // like a shell, as is 127
	NoCommand   = 127
	Interrupted = 130
)

const exitCodesHelp = `The exit codes of all commands:

    0   success; for plan: nothing would change
    1   an error; the message is on the standard error output. doctor: it found a problem
    2   plan: something would change; with --lose, something would not come back
    3   status, why: progressing
    4   status, why: blocked until something changes. restore: an old machine still answers
    5   status, why: failed; it is being retried
    6   up, join: restarting the peer does not help, because this machine was removed from its cluster or has no IPv6
    7   status, why with --strict: converged, but with a finding that is a warning or critical
    8   another change came first or has replaced this one, or it is not confirmed to be in force
  124   wait, apply --wait: timed out
  126   exec: the command can't be executed
  127   exec: the command was not found
  130   the command was interrupted

For status and why, 0 means converged. For several objects, they return the code of the worst one. exec and lab exec
return the exit code of their command. A command that can't write all of its output exits with 1.

Ctrl-C ends a command once it has cleaned up, and a second one at once.`

// CodesTopic returns `peer help exit-codes`.
func CodesTopic() *cobra.Command {
	return &cobra.Command{Use: "exit-codes", Short: "Exit codes of all commands", Long: exitCodesHelp}
}

// Status ends the program with an exit code. If err is nil, no message is printed.
type Status struct {
	Code int
	Err  error
}

func (e *Status) Error() string {
	if e.Err != nil {
		return e.Err.Error()
	}
	return fmt.Sprintf("exit status %d", e.Code)
}

func (e *Status) Unwrap() error { return e.Err }
