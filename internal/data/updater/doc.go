// Package updater makes deployments follow their tags. It writes ordinary change sets with snapshots, and ordinary rollbacks.
//
// [Updater.Round] looks at each deployment with spec.update. check.go finds and writes an update, trial.go judges it, and
// [Voters.Confirm] gets the consent of a majority before each write. All state that must outlast the peer is in the deployment's
// fields and history.
package updater
