// Package printable makes text from another computer safe to show on a terminal.
package printable
