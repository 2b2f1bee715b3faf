// Package lint checks the rules of this module that the compiler doesn't: which package may import which, what
// the deterministic core must not do, how large files, functions and lines may be, and which text must not remain.
// Its tests apply the rules to the whole module.
//
// Each rule is a method of [Tree] that returns the problems, one line each, as "path:line: what is wrong and
// what to do". Start reading at imports.go.
package lint
