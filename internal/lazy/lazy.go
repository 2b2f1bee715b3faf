// Package lazy defers work from the start of the program, which every command and helper process pays for.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that compiles a pattern at its first call, and panics if that is invalid. Use it for large patterns.
// A counted repetition, such as {1,253}, is compiled to that many copies.
func Regexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
