package gossip

import (
	"context"
	"crypto/ed25519"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/peer/identity"
)

// observedTrust calls a function before it judges a key.
type observedTrust struct {
	identity.Trust
	before func()
}

func (o observedTrust) Admitted(pub ed25519.PublicKey) (identity.Machine, bool) {
	o.before()
	return o.Trust.Admitted(pub)
}

func TestConnectReturnsIfItIsCancelledJustAfterTheHandshake(t *testing.T) {
	var dialer atomic.Pointer[stream]
	var cancel atomic.Pointer[context.CancelFunc]
	b, trust := &book{}, admit(1, 2)
	startStream(t, 2, b, trust, nil)
	dialer.Store(startStream(t, 1, b, observedTrust{trust, func() {
		if s := dialer.Load(); s != nil && s.openConns() > 0 { // the handshake is over
			(*cancel.Load())()
		}
	}}, nil))

	for range 30 { // the outcome of a select is random
		ctx, stop := context.WithCancel(t.Context())
		cancel.Store(&stop)
		returned := make(chan struct{})
		go func() {
			defer close(returned)
			if secure, err := dialer.Load().connect(ctx, keyID(2), identity.ALPNFrames); err == nil {
				secure.Close()
			}
		}()

		select {
		case <-returned:
		case <-time.After(testDeadline):
			t.Fatal("connect does not return")
		}
	}
}
