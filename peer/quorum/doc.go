// Package quorum lets a few machines agree on the value of a register. It implements CASPaxos
// (Rystsov, "CASPaxos: Replicated State Machines without logs", 2018) without I/O: a proposer
// changes a register by a function of its current value.
//
// An [Acceptor] is one voter's state of one register. It must be durable before a reply leaves. A
// [Round] is one proposer's attempt to change a register. It asks a majority of the voters for a
// promise, applies its function to the value with the highest ballot among the replies, and asks a
// majority to accept the result. The caller carries requests and replies, which may be lost,
// repeated and reordered.
//
// The voters change from one epoch to the next. A [Ballot] begins with its epoch, so any value
// accepted in a later epoch supersedes all values of earlier ones. A voter joins an epoch only
// after it has merged ([Acceptor.Merge]) the state of a majority of the previous voters, taken when
// they had left the previous epoch. That state includes every chosen value.
//
// Safety, for one register and epoch: voters accept at most one value per ballot, since a ballot
// has one proposer, which uses it once. Once a majority has accepted a value, the value of every
// later ballot derives from it.
package quorum
