// Package labels matches many selectors with many labelled things, without comparing each with each.
package labels
