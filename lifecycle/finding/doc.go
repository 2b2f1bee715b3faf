// Package finding defines findings. A step's result says whether something was done. A finding says that something is
// wrong although it was done, or will be soon: no pod serves, a certificate expires, a port is closed.
//
// Kinds compute some findings from the replicated state and a time. Machines observe the others, and keep them outside of
// the log. No step reads a finding.
package finding
