// Package alert defines the kind Alert, which tells a receiver outside of the cluster about problems.
//
// Its one step runs in rounds on the object's executor, the sender. The step only calls the machine's [Sender]. This package has the
// fields and their rules, the rights that an edit takes, and the words of `peer why`. [Spec] and [Status] are the fields as values.
package alert
