// Package terminal reads a person's input, and prints answers, progress and errors. Start reading at [Terminal].
package terminal
