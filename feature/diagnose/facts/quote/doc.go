// Package quote selects lines of a program's output, and masks them. It recognizes errors, and does not interpret them.
package quote
