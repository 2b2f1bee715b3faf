// Package podset has the shared parts of the kinds that run pods.
package podset
