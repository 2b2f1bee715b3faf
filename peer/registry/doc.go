// Package registry composes the lifecycles of all kinds: of the built-in ones, and of those that people
// define with Kinds, Targets and Steps.
//
// [Register] depends on nothing but these objects. So all peers that know the same ones get the same
// kinds, and reject the same invalid definitions. Start with [Register].
//
// # Rules
//
// The objects of a custom kind are checked against the rules of their Kind object. A rule is a CEL expression
// (https://cel.dev) that is true for a valid object.
//
// All peers reach the same verdict. The environment depends only on the cluster's level and holds
// only CEL's standard functions. [compileRules] refuses whatever could differ between machines:
// fractions, and times in named zones. Maps iterate in the order of their keys, and the cost of an
// evaluation is bounded. An evaluation that fails breaks the rule.
package registry
