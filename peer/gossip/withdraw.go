package gossip

import (
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// maxReason limits the reason of a withdrawal, in bytes.
const maxReason = 512

var errWithdrawn = errors.New("the machine has withdrawn from the cluster")

// Withdraw makes this machine silent for the others although its network works, until it is called
// with an empty reason. It closes all connections, and then allows only those of the API. Members
// that try to connect are told the reason. Use [Transport.Present] to drop gossip meanwhile.
func (t *Transport) Withdraw(reason string) {
	t.mu.Lock()
	changed := (t.reason == "") != (reason == "")
	t.reason = printable(reason)
	open := slices.Collect(maps.Keys(t.open))
	t.mu.Unlock()

	if changed && reason != "" {
		for _, c := range open {
			c.Close()
		}
	}
}

// Present reports whether this machine has not withdrawn.
func (t *Transport) Present() bool { return t.Withdrawn(t.self) == "" }

// Withdrawn returns the reason why a machine has withdrawn. It returns "" if the machine has not
// said so, or has been reached since.
func (t *Transport) Withdrawn(id crdt.MachineID) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if id == t.self {
		return t.reason
	}
	return t.reasons[id]
}

func (t *Transport) noteWithdrawn(id crdt.MachineID, reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[id]; p == nil || p.conn == nil { // otherwise the machine has connected since it refused
		t.reasons[id] = printable(reason)
	}
}

// printable returns the beginning of a text, without anything that a terminal would interpret.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text[:min(len(text), maxReason)])
}

// refuseGossipWhenWithdrawn makes the handshake of state exchanges fail after a withdrawal. Members of
// all versions take a complete handshake as a sign of life.
func (t *Transport) refuseGossipWhenWithdrawn(server *tls.Config) {
	choose := server.GetConfigForClient
	server.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !t.Present() && slices.Contains(hello.SupportedProtos, identity.ALPNGossip) {
			return nil, errWithdrawn
		}
		if choose == nil {
			return nil, nil
		}
		return choose(hello)
	}
}
