// Package updater makes deployments follow their tags. It writes what a person would: a change set with snapshots, or a rollback.
//
// [Updater.Round] looks at each deployment with spec.update. check.go finds and writes an update, trial.go judges it, and
// [Committer] writes only with the consent of a majority. All state that must outlast the peer is in the deployment's fields
// and history.
package updater
