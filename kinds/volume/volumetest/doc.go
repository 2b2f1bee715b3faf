// Package volumetest provides volumes in memory, for tests and the simulation. They follow the same rules
// as real ones, which package record has.
package volumetest
