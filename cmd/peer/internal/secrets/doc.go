// Package secrets sets, removes and reveals the values of secrets, for the commands and the dashboard.
package secrets
