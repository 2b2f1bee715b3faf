// Package imagestore keeps a machine's images in containerd, and implements host.Images. Start reading at
// [Store.Ensure].
//
// Each machine is a registry that speaks the OCI distribution protocol. People push and pull through
// [Store.Registry], and machines get layers from each other through [Store.ForMembers]. No member is trusted with
// content: each part is checked against its digest.
package imagestore
