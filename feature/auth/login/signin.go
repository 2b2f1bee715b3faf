package login

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"starling.dev/starling/peer/identity"
)

// maxOffer bounds the keys in an offer, maxAnchors the anchors of one kind from one log, and maxPinned all anchors of a login.
const (
	maxOffer   = 64
	maxAnchors = 8
	maxPinned  = 32
)

// Signer is an SSH key of the person who logs in.
type Signer struct {
	Fingerprint string
	// Sign returns the output of ssh-keygen -Y sign for a message.
	Sign func(ctx context.Context, message []byte) ([]byte, error)
}

// Result is a completed login.
type Result struct {
	Credential Credential
	User       string
	// Cluster is the cluster's ID as commands print it, and Name its name.
	Cluster, Name string
	Expires       time.Time
}

// SignIn logs in with the first of the keys that belongs to a user. to is an invitation, an earlier login, or has only an address.
func SignIn(ctx context.Context, to Credential, signers []Signer, now time.Time, life time.Duration) (Result, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return Result{}, err
	}
	to.Seed = private.Seed()

	offer := hello{Clock: now.Unix()}
	for _, s := range signers[:min(len(signers), maxOffer)] {
		offer.Offer = append(offer.Offer, s.Fingerprint)
	}
	first, err := to.open(ctx, offer)
	if err != nil {
		return Result{}, err
	}
	_ = first.conn.Close()

	chosen := slices.IndexFunc(signers, func(s Signer) bool { return s.Fingerprint == first.welcome.Chosen })
	if chosen < 0 {
		return Result{}, errors.New("the machine chose a key that was not offered")
	}
	to.Cluster, to.Grant = first.welcome.Cluster, &Grant{Expires: now.Add(life).Unix()}
	if to.Grant.Signature, err = signers[chosen].Sign(ctx, statement(to.Cluster, public, to.Grant.Expires)); err != nil {
		return Result{}, err
	}

	s, err := to.At(first.address).open(ctx, hello{Grant: to.Grant, Clock: now.Unix()})
	if err != nil {
		return Result{}, err
	}
	_ = s.conn.Close()
	return resultOf(to, s), nil
}

// resultOf pins the log that a machine has shown, and adds the addresses of the other machines.
func resultOf(c Credential, s session) Result {
	c.Anchors = nil
	for _, head := range identity.SomeHeads(s.log, maxAnchors) {
		c.Anchors = append(c.Anchors, head[:])
	}
	c, _ = c.pin(s.log)

	// The address that was typed, or that has worked, may be the only one that is open. Older ones may be outdated.
	c = c.At(slices.Concat([]string{s.address}, c.Addresses[:1], s.welcome.Addresses)...)
	return Result{
		Credential: c, User: s.welcome.User, Cluster: s.log.Cluster().String(), Name: s.log.Genesis().Name,
		Expires: time.Unix(c.Grant.Expires, 0),
	}
}
