// Package volume defines the kind Volume: data that has one home, and that pods follow.
//
// Start with states.go. It has the volume's states, their transitions, and the conditions of a failover.
//
//	facts.go, group.go    the inputs of those decisions
//	derive.go, reads.go   each step's reads           status.go has its outputs
//	kind.go               the steps, in order         scheduler.go, hold.go, copies.go, move.go, sync.go and backup.go do their work
//
// volume.go is the table of fields, and explain.go begins the findings.
//
// The steps on the executor only say where the data should be. The home's disk decides whether it moves; see package kinds/volume/record.
// Pods follow a new home by their own derived fields, in kinds/pod/derive_volumes.go.
//
// # Terms
//
//   - The home is the machine that has the data. The target is the one that should have it. During a restore, [State.Home] is already
//     the machine that a person has chosen, and status.machine is the one that should run the step hold, also during a failover.
//   - A machine is silent once gossip has lost it. [lifecycle.Member.Silent] means more: the voters have confirmed that.
//   - A claim names a volume's home and the version of its data. Each machine publishes the newest claim on its disk, and the newest
//     of all wins.
//   - A request is a person's choice of a home, and perhaps of other data. It expires when the data moves or is replaced.
//   - A group is the volumes that pods use together. They follow the first one, their leader.
//   - A round sends the changes to another machine.
//   - A spare is a machine that keeps a copy. The standby is the one that a failover chooses, and the partner the one that gets each
//     write of a synchronous volume.
//   - A conversion turns sync on or off.
package volume
