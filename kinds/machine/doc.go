// Package machine defines the kind Machine: a computer in the cluster.
//
// [Kind] returns its loops, which report the machine's resources, check its container runtime, and
// set its routes and tunnels.
//
// keyproof.go shows that a machine has the private half of its WireGuard key. Any machine could report the public half.
//
// WireGuard's keys are X25519 keys, which can't sign. But the same secret number gives a point on the equivalent Edwards curve, with
// which it makes Ed25519 signatures, as in XEdDSA. A proof is that point and the signature of the machine's prefix, in base64.
package machine
