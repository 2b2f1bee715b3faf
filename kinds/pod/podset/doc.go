// Package podset has what the kinds share that consist of pods.
package podset
