// Package inventory reports the properties of this machine to its inventory step, and runs that step again when one changes.
package inventory
