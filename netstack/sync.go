package netstack

import "starling.dev/starling/internal/claims"

// The devices of synchronous volumes listen at their machine's address, each on one of SyncPorts TCP ports from FirstSyncPort on.
const (
	FirstSyncPort = claims.FirstSyncPort
	SyncPorts     = claims.SyncPorts
)
