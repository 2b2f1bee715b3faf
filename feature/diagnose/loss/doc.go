// Package loss predicts what happens if some machines die now. It does no I/O.
//
// It asks the rules of pods and volumes themselves, in a view of the cluster in which those machines have long been silent. Where the
// outcome depends on the order in which pods are placed, it says so, and promises nothing. Start with [Predict].
package loss
