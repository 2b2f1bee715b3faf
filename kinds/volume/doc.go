// Package volume defines the kind Volume: data that has one home, and that pods follow.
//
// Each machine publishes the newest claim that its disk knows, and the newest of them names the home. The steps
// on the executor only say where the data should be. The home's disk decides whether it moves; see package
// volumes/record. Volumes that pods use together form a group, and follow its first volume.
//
// A claim names the home and the version of the data. A round sends the changes to another machine. A spare keeps a
// copy. The heir is the machine that a failover chooses.
//
// Start with [Kind].
package volume
