// Package policy computes which connections a machine allows to and from its pods. It does not
// touch the kernel.
//
// Projects, which are namespaces, are closed to each other. A pod admits the pods of its own, the machines, the clients of its
// published ports, and the clients in [Admissions]. [MakeBorders] computes that part of a plan. The machines of both ends check a
// connection, and each passes one whose other end it does not know yet. So a new pod is admitted at once, and its own machine,
// which always knows it, keeps it from other projects.
//
// A namespace with an [Allow] is also guarded. Its pods can open only connections to other pods that an
// Allow of the namespace names, and accept only such connections. A connection between two guarded
// namespaces needs an Allow in each. The machine of each pod enforces its end. So a machine with an
// outdated view can't open a connection that the other end refuses.
//
// An Allow with [Outside] guards no namespace. The pods that it selects are limited: beyond pods and services, they
// can connect only to what such Allows name, and to their name servers. [MakeLimits] computes that part of a plan.
//
// No pod reaches the [MetadataRanges], except those in [Metadata].
//
// The pods of a fork also have a [Fence], which no Allow opens.
//
// [Make] converts Allows and pods to the [Plan] of one machine. A plan prints one line per object.
// Package netstack/linux/policies applies it to the kernel.
package policy
