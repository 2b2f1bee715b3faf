// Package shutdown takes a machine out of service before it goes down: it stops the pods in order, and sends the last copies of volumes.
package shutdown
