package machines

import (
	"context"
	"crypto/ed25519"

	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Roster changes the machines of a cluster. The caller has checked the right to do so.
type Roster struct {
	Authors auth.Authors
	Read    sources.Read
	Core    *peer.Driver
	Trail   *auth.Trail
	// Key signs the records of the authorisation log. It is that of the machine Self.
	Key    ed25519.PrivateKey
	Self   func() crdt.MachineID
	Client func(id crdt.MachineID, name string) apiv1connect.StarlingClient
	// Alone says that another machine has passed the call on, so it must not go further.
	Alone bool

	// These are as in server.Config. All but Addresses are optional.
	Addresses      func(context.Context) ([]string, error)
	Call           func(address string, token ed25519.PublicKey) error
	CanCall        func(address string) error
	BeforeDemotion func(context.Context) error
}
