// Package downgrade keeps a machine from going back to a release that would ignore something in use.
//
// It finds the highest feature level that the cluster needs, and asks the other program whether it knows a field of that level.
package downgrade
