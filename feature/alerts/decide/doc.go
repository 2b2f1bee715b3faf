// Package decide holds the decisions of an alert as a pure state machine: when a problem is announced, and when it is over.
//
// A [Ledger] is the replicated part: the problems that have lasted long enough, each with its last delivered message. A [Tracker] is
// the part in one sender's memory: how long each problem has been seen or missed, and when the next message may leave.
//
// A round has three steps. [Merge] combines the stored ledgers, [Tracker.Observe] applies a look at the cluster, and [Tracker.Due]
// returns the entries to send. Only entries that an earlier round has stored are due, so no message leaves without a record.
package decide
