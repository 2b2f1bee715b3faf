// Package changes takes a change set to the log, whoever began it: an apply, a rollback, an automatic update, or a custom loop.
// write.go lists the stages, and [Writer.Plan] predicts their effects.
//
// [SecretChecker] finds out which machines have fetched the values of a secret, or have erased them.
package changes
