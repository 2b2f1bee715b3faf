// Package settings watches the configs and secrets that configure parts of the peer.
package settings
