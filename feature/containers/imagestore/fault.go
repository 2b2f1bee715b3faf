package imagestore

import (
	"errors"
	"fmt"

	"github.com/containerd/errdefs"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// NewFault returns the error of a step, with one of package api's codes. errors.Is also
// finds the cause.
func NewFault(code string, cause error, format string, args ...any) error {
	e := &lifecycle.Error{Code: code, Message: fmt.Sprintf(format, args...)}
	if cause == nil {
		return e
	}
	return &caused{e, cause}
}

// caused joins the error of a step with its cause. Its message is only that of the step,
// which already quotes the cause where that helps.
type caused struct {
	step  *lifecycle.Error
	cause error
}

func (c *caused) Error() string   { return c.step.Error() }
func (c *caused) Unwrap() []error { return []error{c.step, c.cause} }

// unreachable means that containerd does not answer.
type unreachable struct {
	socket string
	cause  error
}

func (u *unreachable) Error() string {
	return fmt.Sprintf("containerd does not answer at %s: %v; see `systemctl status containerd`", u.socket, u.cause)
}

func (u *unreachable) Unwrap() []error {
	return []error{&lifecycle.Error{Code: api.RuntimeUnavailable, Message: u.Error()}, u.cause}
}

// Unreachable returns the error for a containerd that does not answer at its socket.
func Unreachable(socket string, cause error) error { return &unreachable{socket, cause} }

// ExplainFault returns an error of [Unreachable] if that is the cause of err, and err otherwise.
func ExplainFault(socket string, err error) error {
	if !errdefs.IsUnavailable(err) || errors.As(err, new(*unreachable)) {
		return err
	}
	return Unreachable(socket, err)
}
