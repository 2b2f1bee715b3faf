// Package migrate migrates a data directory of the preview (d3bf48a, format 1) to format 2. Start reading at [Migrate].
//
// The logs of format 1 can't be continued: their voter records and results have other meanings, and only its own
// machine can sign a log. So one machine, the lead, begins a new authorisation log and writes the history of all
// objects again, with the same authors, notes and times. The lead is the member that was admitted first. The other
// machines join it under their old names. Each machine copies the data of the volumes that it holds.
//
// # Crashes
//
// The old files are only read. The new ones are built in the directory "migration.partial", which the next attempt
// discards. Its rename to "migration.ready" commits them. The swap then moves the old files to [Aside] and the new
// ones into their place, the store first. Until the old store has moved, the old program can run again, so the next
// attempt discards even committed files. After that, [Finish] continues the swap.
package migrate
