package terminal

import (
	"context"
	"errors"
	"slices"
	"strings"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// Exit prints the error of a command, if any, and returns the exit code.
func (t *Terminal) Exit(ctx context.Context, err error) int {
	if err == nil {
		return exit.OK
	}
	code := exit.Error
	if status := (*exit.Status)(nil); errors.As(err, &status) {
		if status.Err == nil {
			return status.Code
		}
		code, err = status.Code, status.Err
	}
	err = client.AsError(err)
	if code == exit.Error && (client.Is(err, api.Overtaken) || client.Is(err, api.NotInForce)) {
		code = exit.NotInForce
	}
	if ctx.Err() != nil && (errors.Is(err, context.Canceled) || isCanceled(err)) {
		return exit.Interrupted
	}
	t.Say("peer: %s", strings.TrimSuffix(err.Error(), "\n"))
	if todo := remedy(err); todo != "" {
		t.Say("%s", todo)
	}
	return code
}

// completeCodes lists the codes whose errors say in their own messages what to do, or whose remedy is meant for a step.
var completeCodes = []string{
	api.AlreadyExists, api.Conflict, api.DataDirCopied, api.DataDirOlder, api.Forbidden, api.Internal, api.Invalid, api.LoginRefused,
	api.MachineRemoved, api.NotInForce, api.Overtaken,
	api.NameTaken, api.NoRoot, api.NotFound, api.SpecInvalid, api.TimedOut, api.TokenExpired, api.TokenInvalid, api.TokenUsed,
	api.Unauthorized, api.VolumeUnplaced, api.WrongOwner,
}

// remedy returns what to do about an error, according to its code. It returns "" if the message already says it.
func remedy(err error) string {
	said := (*api.Error)(nil)
	if !errors.As(err, &said) || len(said.Problems) > 0 || slices.Contains(completeCodes, said.Code) {
		return ""
	}
	doc, _ := api.CodeByName(said.Code)
	return doc.Do
}

// isCanceled reports whether a call ended because this program was interrupted.
func isCanceled(err error) bool { return connect.CodeOf(err) == connect.CodeCanceled }
