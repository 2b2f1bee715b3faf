// Package deploy takes source code to running pods. It builds images with a builder on this computer, pushes them to
// a peer, applies specs that name them by digest, and follows the rollout.
//
// Start with [Session.Build] and [Session.RollOut].
//
// preflight.go holds a client's checks before it sends a change set that asks for snapshots.
package deploy
