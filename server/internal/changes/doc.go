// Package changes takes people's edits to the log: it checks the caller's rights, seals secrets, writes, and collects the warnings.
// Start reading at [Writer.Write].
package changes
