// Package updater makes projects follow their tags. It writes ordinary change sets with snapshots, which package projects judges.
//
// [Updater.Round] looks at each group of deployments that share a tag. check.go finds an update, rollout.go writes it, and
// [Voters.Confirm] gets the consent of a majority before each write. [Updater.Plan] is the update that a person asks for. All state
// that must outlast the peer is in the fields and histories of the workloads.
package updater
