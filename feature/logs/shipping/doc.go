// Package shipping sends the output of a machine's containers to receivers of OTLP and syslog.
//
// It reads the logs from their files, so no container waits for a receiver. A position in each log advances when a receiver has
// taken the lines before it, and is stored on disk. A line thus arrives at least once, unless its file is deleted first.
// The logs of forks are not sent.
package shipping
