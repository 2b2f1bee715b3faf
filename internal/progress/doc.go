// Package progress shows the activity of a slow command on one line of a terminal.
//
// The command line puts a [Meter] into the context, and passes all of its output through it. The code below reports to that meter
// through the context. Without one, as in a pipe or in a program that imports Starling, the reports do nothing.
package progress
