// Package traffic counts the requests that sites pass to pods. Counts of several machines can be added, and those of two moments
// subtracted. It also holds the access log, and the rows of the table of outcomes. Start reading at [Counts].
package traffic
