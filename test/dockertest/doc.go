// Package dockertest gives a test a Docker daemon of its own, to compare Starling with.
package dockertest
