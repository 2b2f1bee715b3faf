// Package volume defines the kind Volume: data that has one home, and that pods follow.
//
// A claim names a volume's home and the version of its data. Each machine publishes the newest claim on its disk,
// and the newest of all wins. The steps on the executor only say where the data should be. The home's disk decides
// whether it moves; see package volumes/record. Volumes that pods use together form a group, and follow its first
// volume.
//
// A round sends the changes to another machine. A spare keeps a copy. The heir is the machine that a failover chooses.
//
// Start with [Kind].
package volume
