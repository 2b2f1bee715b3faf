package rpc

import (
	"errors"
	"fmt"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/printable"
)

// Error gives an error the status that clients see, and its code as metadata.
func Error(err error) error {
	if err == nil {
		return nil
	}
	var known *connect.Error
	if errors.As(err, &known) {
		return passOn(known)
	}
	code := api.CodeOf(err)
	out := connect.NewError(status(code), err)
	out.Meta().Set(apiv1.CodeHeader, code)
	if said, ok := errors.AsType[*api.Error](err); ok && said.Object.Name != "" {
		out.Meta().Set(apiv1.ObjectHeader, said.Object.Kind+"/"+said.Object.Namespace+"/"+said.Object.Name)
	}
	return out
}

// passOn copies an error that another machine returned. The original would lose its code on the way.
func passOn(err *connect.Error) error {
	if !connect.IsWireError(err) {
		return err
	}
	out := connect.NewError(err.Code(), errors.New(err.Message()))
	for _, header := range []string{apiv1.CodeHeader, apiv1.ObjectHeader} {
		if value := err.Meta().Get(header); value != "" {
			out.Meta().Set(header, value)
		}
	}
	return out
}

func status(code string) connect.Code {
	switch code {
	case api.NotFound:
		return connect.CodeNotFound
	case api.AlreadyExists, api.NameTaken:
		return connect.CodeAlreadyExists
	case api.Invalid, api.SpecInvalid, api.TooLarge, api.AmbiguousRev, api.WrongOwner:
		return connect.CodeInvalidArgument
	case api.Conflict, api.NotInForce, api.Overtaken, api.SwitchRefused:
		return connect.CodeAborted
	case api.Unauthorized, api.Forbidden, api.LoginRefused, api.TokenInvalid, api.TokenUsed, api.TokenExpired:
		return connect.CodePermissionDenied
	case api.Unconfirmed:
		return connect.CodeFailedPrecondition
	case api.TimedOut:
		return connect.CodeDeadlineExceeded
	case api.MachineUnreachable, api.MachineSilent, api.RuntimeUnavailable:
		return connect.CodeUnavailable
	case api.DiskFull, api.QuotaExceeded:
		return connect.CodeResourceExhausted
	}
	return connect.CodeInternal
}

// ConfineError makes an error that a member has returned short, and safe to show on a terminal.
func ConfineError(err error) error {
	said, ok := errors.AsType[*connect.Error](err)
	if !ok || !connect.IsWireError(said) {
		return err
	}

	out := connect.NewWireError(said.Code(), fmt.Errorf("%.2000s", printable.Line(said.Message())))
	for _, header := range []string{apiv1.CodeHeader, apiv1.ObjectHeader} {
		if value := said.Meta().Get(header); value != "" {
			out.Meta().Set(header, printable.Line(value))
		}
	}
	return out
}
