// Package vault keeps the values of secrets outside of the log, so that they can be erased. Those of a deleted secret stay for a day.
//
// The log has a reference for each value: a hash of the secret's name, a random salt and the value. It reveals nothing,
// and lets a machine verify what another one sends. Each machine keeps the salted values in files that are encrypted for
// its own key (vault.go). The peer that takes a spec replaces its values with references (seal.go), and the others
// fetch the values when they see the references (follow.go). A member gets only those of the namespaces that allow it (share.go),
// and each only while something on it uses it (uses.go).
package vault
