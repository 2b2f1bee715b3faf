package identity

import (
	"errors"

	"starling.dev/starling/api"
)

// Errors that are meant for people are an *api.Error, or a *Refusal from another machine, with one
// of these codes of package api:
//
//	TokenInvalid    mistyped, or its grant is unknown or invalid
//	TokenExpired    by the sponsor's clock
//	TokenUsed       another machine joined with it
//	WrongCluster    the machine that answered does not belong to the token's cluster
//	ClockSkew       newcomer and sponsor differ by over MaxClockSkew
//	NameTaken       another machine holds the name
//	NotSponsor      only the grant's sponsor redeems; the Refusal names it
//	MachineRemoved  the newcomer's key was removed
//	Unauthorized    the machine or the root key may not do this
//	NotFound        no such machine
//	Invalid         a name, an address or a message is malformed
//
// The log and its readers use these sentinels. Errors that wrap them name the record and the reason.
var (
	// ErrMalformed means that the bytes are not a canonical record. They are dropped.
	ErrMalformed = errors.New("malformed authorisation record")
	// ErrForged means that a signature in the record does not verify: the issuer's for this
	// cluster, a newcomer's for the grant, or a voter's. The record is dropped.
	ErrForged = errors.New("forged authorisation record")
	// ErrNonMember means that the issuer was never admitted in the record's own past. Every replica
	// drops the record.
	ErrNonMember = errors.New("authorisation record by a non-member")
	// ErrRefused means that the change has no effect. It stays visible. A change that must wait for
	// records gets crdt.ErrNotYet instead.
	ErrRefused = errors.New("change refused")
	// ErrNonMemberKey means that the other side of a connection showed a key that the authorisation
	// log does not admit.
	ErrNonMemberKey = errors.New("the peer's key is not a member's")
)

// CodeOf returns the api code in err's chain, or "" if it has none.
func CodeOf(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Code
	}
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r.Code
	}
	return ""
}
