package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/diagnose/finding"
)

// Exit codes of all commands. exec ends the exit code of its command.
const (
	exitOK          = 0
	exitError       = 1
	exitDifference  = 2
	exitProgressing = 3
	exitBlocked     = 4
	exitFailed      = 5
	exitUnable      = 6
	exitFindings    = 7
	exitTimedOut    = 124
	exitNotRunnable = 126 // like a shell, as is 127
	exitNoCommand   = 127
	exitInterrupted = 130
)

const exitCodesHelp = `The exit codes of all commands:

    0   success; for plan: nothing would change
    1   an error; the message is on the standard error output
    2   plan: something would change
    3   status, why: progressing
    4   status, why: blocked until something changes
    5   status, why: failed; it is being retried
    6   up, join: restarting the peer does not help, because this machine was removed from its cluster or has no IPv6
    7   status, why with --strict: converged, but with a finding that is a warning or critical
  124   wait: timed out
  126   exec: the command can't be executed
  127   exec: the command was not found
  130   the command was interrupted

For status and why, 0 means converged. For several objects, status returns the code of the worst one. exec returns
the exit code of its command.`

func exitCodesTopic() *cobra.Command {
	return &cobra.Command{Use: "exit-codes", Short: "Exit codes of all commands", Long: exitCodesHelp}
}

// exitStatus ends the program with an exit code. If err is nil, no message is printed.
type exitStatus struct {
	code int
	err  error
}

func (e *exitStatus) Error() string {
	if e.err != nil {
		return e.err.Error()
	}
	return fmt.Sprintf("exit status %d", e.code)
}

func (e *exitStatus) Unwrap() error { return e.err }

// verdictExits lists the exit codes of verdicts, worst first.
var verdictExits = []struct {
	verdict string
	code    int
}{{"blocked", exitBlocked}, {"failed", exitFailed}, {"progressing", exitProgressing}}

// byVerdict returns the exit status for the worst of the verdicts, or nil if all objects have converged.
func byVerdict(verdicts ...string) error {
	for _, e := range verdictExits {
		if slices.Contains(verdicts, e.verdict) {
			return &exitStatus{code: e.code}
		}
	}
	return nil
}

// strictFlag adds the flag that makes findings count for the exit code.
func strictFlag(cmd *cobra.Command, strict *bool) {
	cmd.Flags().BoolVar(strict, "strict", false, "exit with 7 if the steps are done, but a finding is a warning or critical")
}

// bySeverity returns the exit status of --strict for converged objects whose worst findings have these severities.
func bySeverity(strict bool, severities ...string) error {
	if strict && slices.ContainsFunc(severities, func(s string) bool { return s != "" && finding.ParseSeverity(s) > finding.Notice }) {
		return &exitStatus{code: exitFindings}
	}
	return nil
}

// exit prints the error of a command, if any, and returns the exit code.
func (t *terminal) exit(ctx context.Context, err error) int {
	if err == nil {
		return exitOK
	}
	code := exitError
	if status := (*exitStatus)(nil); errors.As(err, &status) {
		if status.err == nil {
			return status.code
		}
		code, err = status.code, status.err
	}
	err = client.AsError(err)
	if ctx.Err() != nil && (errors.Is(err, context.Canceled) || isCanceled(err)) {
		return exitInterrupted
	}
	t.say("peer: %s", strings.TrimSuffix(err.Error(), "\n"))
	if todo := remedy(err); todo != "" {
		t.say("%s", todo)
	}
	return code
}

// completeCodes lists the codes whose errors say in their own messages what to do, or whose remedy is meant for a step.
var completeCodes = []string{
	api.AlreadyExists, api.Conflict, api.DataDirCopied, api.DataDirOlder, api.Forbidden, api.Internal, api.Invalid, api.LoginRefused,
	api.MachineRemoved,
	api.NameTaken, api.NoRoot, api.NotFound, api.SpecInvalid, api.TimedOut, api.TokenExpired, api.TokenInvalid, api.TokenUsed,
	api.VolumeUnplaced, api.WrongOwner,
}

// remedy returns what to do about an error, according to its code. It returns "" if the message already says it.
func remedy(err error) string {
	said := (*api.Error)(nil)
	if !errors.As(err, &said) || len(said.Problems) > 0 || slices.Contains(completeCodes, said.Code) {
		return ""
	}
	if said.Code == api.Unauthorized && strings.Contains(said.Message, " is a member") {
		return "" // it names a manager, and no credentials would help
	}
	doc, _ := api.CodeByName(said.Code)
	return doc.Do
}

// isCanceled reports whether a call ended because this program was interrupted.
func isCanceled(err error) bool { return connect.CodeOf(err) == connect.CodeCanceled }
