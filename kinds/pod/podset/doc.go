// Package podset has the parts that all kinds share whose objects consist of pods.
package podset
