// Package changes takes a change set to the log, whoever began it: an apply, a rollback, an automatic update, or a custom loop.
// [Writer.Write] lists the stages, and [Writer.Plan] predicts their effects.
package changes
