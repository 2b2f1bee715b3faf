package notify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

// Error is a failed delivery.
type Error struct {
	Reason string
	// RetryAfter is the wait that the receiver demands, or 0.
	RetryAfter time.Duration
	// Partial says that some recipients have got the message, so it must not be repeated.
	Partial bool

	ofContent bool // another message may be accepted
}

func (e *Error) Error() string { return e.Reason }

// connectionError describes a failure of the network or of TLS, without the addresses that the original has.
func connectionError(err error) *Error {
	reason := "the connection has failed, or the server speaks another protocol"
	switch {
	case is[*net.DNSError](err):
		reason = "the server's name can't be resolved"
	case errors.Is(err, syscall.ECONNREFUSED):
		reason = "the server refuses connections"
	case errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.EHOSTUNREACH):
		reason = "there is no route to the server"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		reason = "the server does not answer in time"
	case is[x509.HostnameError](err):
		reason = "the server's certificate is for another name"
	case is[x509.UnknownAuthorityError](err):
		reason = "the machine does not trust the authority of the server's certificate"
	case is[*tls.CertificateVerificationError](err):
		reason = "the server's certificate has expired, or is invalid"
	case is[tls.RecordHeaderError](err):
		reason = "the server does not speak TLS on that port"
	}
	return &Error{Reason: reason}
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
