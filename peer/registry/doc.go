// Package registry composes the lifecycles of all kinds: of the built-in ones, and of those that people
// define with Kinds, Targets and Steps.
//
// [Register] depends on nothing but these objects. So all peers that know the same ones get the same
// kinds, and reject the same invalid definitions. Start with [Register].
package registry
