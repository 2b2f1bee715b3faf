// Package allow defines the kind Allow, which says which pods may connect to which, and to what outside the cluster.
//
// [Kind] returns its fields and rules. [Entry] converts an object into the form that machines
// enforce.
package allow
