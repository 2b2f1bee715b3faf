package facts

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"time"
)

// handshakePatience bounds one handshake with a pod.
const handshakePatience = 300 * time.Millisecond

// tlsPorts remembers which ports of pods speak TLS, since a pod may log each handshake as an error. Checks run one at a time.
type tlsPorts struct{ known map[netip.AddrPort]bool }

// round returns a function that reports whether a port speaks TLS. It forgets the ports that the last round has not asked about.
func (t *tlsPorts) round(ctx context.Context) func(netip.AddrPort) bool {
	before := t.known
	t.known = map[netip.AddrPort]bool{}
	return func(at netip.AddrPort) bool {
		speaks, tried := t.known[at]
		if !tried {
			speaks, tried = before[at]
		}
		if !tried {
			speaks = speaksTLS(ctx, at)
		}
		t.known[at] = speaks
		return speaks
	}
}

// speaksTLS reports whether a port presents a certificate, whether or not that is valid.
func speaksTLS(ctx context.Context, at netip.AddrPort) bool {
	conn, err := (&tls.Dialer{NetDialer: &net.Dialer{Timeout: handshakePatience}}).DialContext(ctx, "tcp", at.String())
	if err == nil {
		conn.Close()
	}
	_, invalid := errors.AsType[*tls.CertificateVerificationError](err)
	return err == nil || invalid
}
