// Package deploy takes source code to running pods. It builds images with a builder on this computer, pushes them to
// a peer, applies specs that name them by digest, and follows the rollout.
//
// Start with [Session.Build] and [Session.RollOut].
package deploy
