// Package legacy translates the specs of release d3bf48a into today's. The migration of that release's data directories
// uses [TranslateStored].
//
// A translation only touches words that no later release accepts. An old field with an invalid value, or beside the
// field that replaced it, stays as it is, so that validation reports it.
package legacy
