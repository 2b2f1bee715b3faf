package client

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
)

// NoPeerError means that no peer can be reached at a socket.
type NoPeerError struct {
	Socket string // empty for a peer on another machine
	Err    error
}

// Error returns what is wrong, and a remedy that depends on the cause.
func (e *NoPeerError) Error() string {
	switch {
	case e.Socket == "":
		return e.Err.Error()
	case runtime.GOOS != "linux" && e.Socket == DefaultSocket:
		return "no cluster is chosen, and peers run on Linux machines only; name a cluster with `peer context add NAME USER@HOST`, " +
			"or create one with `peer machine add USER@HOST --release FILE`"
	case errors.Is(e.Err, fs.ErrPermission):
		return fmt.Sprintf("the socket %s may only be used by root; run this with sudo", e.Socket)
	case errors.Is(e.Err, fs.ErrNotExist), errors.Is(e.Err, syscall.ECONNREFUSED):
		if lab, machine, ok := labOf(e.Socket); ok {
			return fmt.Sprintf("machine %s of lab %s does not run; `peer lab status --name %s` tells which do", machine, lab, lab)
		}
		return fmt.Sprintf("no peer is running at %s; start one with `peer up`, see `systemctl status starling` if it is a service, or name another with --on, --socket or --lab", e.Socket)
	}
	return fmt.Sprintf("connect to the peer at %s: %v", e.Socket, e.Err)
}

// Unwrap returns the cause.
func (e *NoPeerError) Unwrap() error { return e.Err }

// errEnded describes a call whose connection broke. A peer also closes the connections of a user whose rights have changed.
var errEnded = errors.New("the peer ended before it answered, or your rights have changed; ask again")

var errUnknownCall = errors.New("the peer does not know this command; it runs another version of the program")

// AsError converts an error of a call for people. It returns an *api.Error for an error that the peer returned,
// and a *NoPeerError if no peer could be reached. It returns other errors unchanged.
func AsError(err error) error {
	if errors.Is(err, errEnded) || errors.Is(err, errUnknownCall) {
		return err
	}
	if none := (*NoPeerError)(nil); errors.As(err, &none) && api.CodeOf(none) != api.Internal {
		return none.Err // a machine has refused the login
	}
	if known := (*api.Error)(nil); errors.As(err, &known) {
		return err
	}
	if none := (*NoPeerError)(nil); errors.As(err, &none) {
		return none
	}
	said := (*connect.Error)(nil)
	if !errors.As(err, &said) {
		return err
	}
	if code := said.Meta().Get(apiv1.CodeHeader); code != "" {
		message, problems := splitProblems(said.Message())
		return &api.Error{Code: code, Message: message, Problems: problems, Cause: err, Object: objectOf(said)}
	}
	switch {
	case rpc.LacksCall(said):
		return fmt.Errorf("%w: %w", errUnknownCall, err)
	case connect.IsWireError(said):
		return &api.Error{Code: api.Internal, Message: said.Message(), Cause: err}
	case said.Code() == connect.CodeUnavailable, errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return fmt.Errorf("%w: %w", errEnded, err)
	case strings.Contains(said.Message(), "incomplete envelope"): // package connect keeps no cause
		return errors.New("the connection was closed: the peer has stopped, or your rights have changed; run the command again")
	}
	return err // most likely due to our own context
}

// objectOf returns the object that the metadata of an error names, or the zero Key.
func objectOf(err *connect.Error) (key api.Key) {
	if parts := strings.Split(err.Meta().Get(apiv1.ObjectHeader), "/"); len(parts) == 3 {
		key = api.Key{Kind: parts[0], Namespace: parts[1], Name: parts[2]}
	}
	return key
}

// Is reports whether a peer answered with the given code.
func Is(err error, code string) bool {
	return errors.Is(AsError(err), &api.Error{Code: code})
}

// splitProblems splits a message into its first line and the list of problems that follows, one per line.
func splitProblems(text string) (message string, problems []api.Problem) {
	message, rest, _ := strings.Cut(text, "\n")
	for line := range strings.Lines(rest) {
		line = strings.TrimSuffix(line, "\n")
		path, what, ok := strings.Cut(line, ": ")
		if !ok || !isField(path) {
			path, what = "", line
		}
		problems = append(problems, api.Problem{Path: path, Message: what})
	}
	return message, problems
}

// isField reports whether path is the path of a field, and not the beginning of a sentence.
func isField(path string) bool {
	top, _, _ := strings.Cut(path, ".")
	return slices.Contains([]string{"kind", "namespace", "name", "spec", "lifecycle", "status"}, top)
}
