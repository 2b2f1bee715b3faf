// Package alerts runs the rounds of the alerts that this machine sends.
//
// The core calls [Sender.SendAlerts] as the step of an Alert, so the package has no timer and no goroutine. A round reads the stored
// ledgers, looks at the cluster's problems, asks package decide what to do, delivers with package notify, and returns the new
// ledger as the step's outputs.
package alerts
