// Package quote selects lines of a program's output, and masks them. It knows what errors look like, and not what they mean.
package quote
