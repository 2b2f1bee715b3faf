// Package rules checks objects of custom kinds against the rules of their Kind object. A rule is a
// CEL expression (https://cel.dev) that is true for a valid object.
//
// All peers reach the same verdict. The environment depends only on the cluster's level and holds
// only CEL's standard functions. [Compile] refuses whatever could differ between machines:
// fractions, and times in named zones. Maps iterate in the order of their keys, and the cost of an
// evaluation is bounded. An evaluation that fails breaks the rule.
package rules
