package sim

import (
	"time"
)

// Figures counts the events of a simulation.
type Figures struct {
	Events, Turns, Commits, Messages, Lost, Bytes int
	Entries, Objects, Actions, Writes             int
	// Sometimes counts faults and recovery paths by name, so that a run of many seeds can prove
	// that it reached each of them.
	Sometimes map[string]int
}

func newFigures() Figures { return Figures{Sometimes: map[string]int{}} }

// Report is the result of a simulation.
type Report struct {
	Config  Config
	Figures Figures
	// Virtual is the virtual time that passed. Settled is how long the cluster took to come to rest
	// after the last fault.
	Virtual, Settled time.Duration
	// TraceHash is the hash of all events. It is equal for equal seeds.
	TraceHash string
}

// sometimes counts an event by its name.
func (w *World) sometimes(what string) { w.figures.Sometimes[what]++ }
