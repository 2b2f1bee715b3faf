package login

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/peer/identity"
)

const (
	// connectWithin bounds the attempt at one address.
	connectWithin = 10 * time.Second
	// headStart is the delay before the next address is tried in parallel.
	headStart = 300 * time.Millisecond
	// secondOpinion is how long other machines may take after a refusal. The first one may not have heard of a new user yet.
	secondOpinion = time.Second
)

// session is a connection after its two messages.
type session struct {
	conn    *tls.Conn
	address string
	welcome welcome
	// log is the machine's verified log. It is nil in the answer to an offer.
	log *identity.Log
}

// Dial connects to the first of the credential's machines that admits it. The API follows on the connection.
func (c Credential) Dial(ctx context.Context) (net.Conn, error) {
	if c.Seed == nil {
		return nil, api.Errorf(api.TokenInvalid, "this is an invitation, not a token; give it to `peer login`")
	}
	s, err := c.open(ctx, hello{Grant: c.Grant, Clock: time.Now().Unix()})
	if err != nil {
		return nil, err
	}
	if pinned, changed := c.pin(s.log); changed && c.Keep != nil {
		c.Keep(pinned)
	}
	return clientConn{s.conn, s.welcome.Switch}, nil
}

// attempt is the result at one address.
type attempt struct {
	session session
	err     error
}

// open tries the addresses in order, and overlaps slow attempts. If all fail, a refusal is the error.
func (c Credential) open(ctx context.Context, h hello) (session, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan attempt)
	next := time.NewTimer(0)
	defer next.Stop()

	var refusal, failures error
	var giveUp <-chan time.Time
	for begun, failed := 0, 0; failed < len(c.Addresses); {
		select {
		case <-next.C:
			if begun < len(c.Addresses) {
				go c.try(ctx, c.Addresses[begun], h, results)
				begun++
				next.Reset(headStart)
			}
		case a := <-results:
			if a.err == nil {
				return a.session, nil
			}
			if api.CodeOf(a.err) == api.LoginRefused && refusal == nil {
				refusal, giveUp = a.err, time.After(secondOpinion)
			}
			failed, failures = failed+1, errors.Join(failures, fmt.Errorf("%s: %s", a.session.address, a.err.Error()))
			next.Reset(0)
		case <-giveUp:
			return session{}, refusal
		case <-ctx.Done():
			return session{}, ctx.Err()
		}
	}

	if refusal != nil {
		return session{}, refusal
	}
	return session{}, fmt.Errorf("no machine of the cluster can be used:\n%w", failures)
}

// try reports the attempt at one address, unless another has succeeded.
func (c Credential) try(ctx context.Context, address string, h hello, results chan<- attempt) {
	s := session{address: address}
	err := c.connect(ctx, &s, h)
	if err != nil && s.conn != nil {
		_ = s.conn.Close()
	}

	select {
	case results <- attempt{s, err}:
	case <-ctx.Done():
		if err == nil {
			_ = s.conn.Close()
		}
	}
}

// connect completes a session.
func (c Credential) connect(ctx context.Context, s *session, h hello) error {
	config, err := identity.UserConfig(ed25519.NewKeyFromSeed(c.Seed))
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, connectWithin)
	defer cancel()
	dial := c.Dialer
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	raw, err := dial(ctx, "tcp", s.address)
	if err != nil {
		return fmt.Errorf("%w; is the peer running, and is its port open?", err)
	}
	s.conn = tls.Client(raw, config)
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()

	if err := s.conn.HandshakeContext(ctx); err != nil {
		return fmt.Errorf("this is no peer, or one too old for users: %w", err)
	}
	if err = send(s.conn, h); err == nil {
		err = receive(s.conn, maxWelcome, &s.welcome)
	}

	switch w := s.welcome; {
	case err != nil:
		return fmt.Errorf("the peer did not answer: %w", err)
	case len(w.Cluster) != len(identity.ClusterID{}.Prefix()) || (c.Cluster != nil && !bytes.Equal(w.Cluster, c.Cluster)):
		return errors.New("the machine belongs to another cluster; if you have replaced yours, forget the old one with `peer context rm`")
	case w.Code != "":
		return api.Errorf(w.Code, "%.1000s", printable.Line(w.Message)) // anybody may have sent it
	case len(h.Offer) > 0:
		return nil
	}
	s.log, err = c.verify(s.welcome, s.conn.ConnectionState())
	return err
}

// verify checks that the other side is a manager of the credential's cluster, and returns its log.
func (c Credential) verify(w welcome, state tls.ConnectionState) (*identity.Log, error) {
	genesis, err := identity.ParseGenesis(w.Genesis)
	if prefix := genesis.ID().Prefix(); err != nil || !bytes.Equal(prefix[:], c.Cluster) {
		return nil, errors.New("the machine can't prove that it belongs to the cluster")
	}
	log, err := identity.OpenLog(genesis, w.Records)
	if err != nil {
		return nil, fmt.Errorf("the machine can't prove that it belongs to the cluster: %w", err)
	}

	for _, anchor := range c.Anchors {
		if !log.Has(crdt.ID(anchor)) {
			return nil, errors.New("the machine lacks changes of the cluster's membership; if the cluster was restored from a backup, " +
				"get a new token, or run `peer context rm` and log in again")
		}
	}

	key, err := identity.PeerKey(state)
	if err != nil {
		return nil, err
	}
	switch m, admitted := log.Snapshot().Admitted(key); {
	case !admitted:
		return nil, errors.New("the machine is no member of the cluster")
	case m.Member:
		return nil, errors.New("the machine is no manager, but has answered like one; an admin should check whether it was stolen")
	}
	return log, nil
}

// pin returns the credential with a log's revocations as its first anchors, and reports whether one of them is new.
func (c Credential) pin(log *identity.Log) (_ Credential, changed bool) {
	revocations := identity.Revocations(log)
	for _, id := range slices.Backward(revocations[:min(len(revocations), maxAnchors)]) {
		if !slices.ContainsFunc(c.Anchors, func(anchor []byte) bool { return crdt.ID(anchor) == id }) {
			c.Anchors, changed = slices.Concat([][]byte{id[:]}, c.Anchors), true
		}
	}
	c.Anchors = c.Anchors[:min(len(c.Anchors), maxPinned)]
	return c, changed
}
