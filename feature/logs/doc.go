// Package logs selects lines of the output of pods, and merges the streams of several machines in the order of time.
//
// A machine's stream has two phases. Its backlog are the lines that existed when the stream began. After a line of the stream
// [StreamLive], it has the lines that are written later.
package logs
