// Package grace says when the grace of a pod or a volume ends, after its machine has fallen silent.
//
// Gossip needs about 7 s to find a machine silent. One that has an object with a short grace is given up sooner: when its peer has
// answered no probe for [Doubt], and its kernel no knock for [Knocking] more. Start with [End].
//
// [StopTime] is about the other grace of a pod, that of its stop.
package grace
