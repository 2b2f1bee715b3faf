package oci

import (
	"bytes"
	"errors"
	"time"
)

// Streams of a log line.
const (
	Stdout = "stdout"
	Stderr = "stderr"
)

// LogLine is one line of a container's output.
type LogLine struct {
	At     time.Time
	Stream string // Stdout or Stderr
	// Run is the generation that wrote the line. It grows with each start.
	Run  uint64
	Text string
	// Partial means that the line continues in the next one of its stream.
	Partial bool
	// Continued means that the line before it in its stream was partial.
	Continued bool
	// IsGap means that the line is no output, but stands in for lines that were rotated before they were read.
	IsGap bool
}

// A line in a segment has the form "TIME S F TEXT\n". TIME is in UTC with nine digits of a
// second, so its width is fixed. S is the stream (o, e). F says whether the line is full
// (f) or continues (p). The closing line of a run has the stream x.
const (
	logTimeLayout = "2006-01-02T15:04:05.000000000Z"
	logHeader     = len(logTimeLayout) + len(" o f ")

	codeStdout = 'o'
	codeStderr = 'e'
	codeEnd    = 'x'
	codeFull   = 'f'
	codePart   = 'p'
)

// sortedMark is the first line of a segment whose times never decrease. Release 0.4.0 wrote none, and kept a segment when the clock
// stepped back. The mark has no time, so readers skip it.
const sortedMark = "sorted\n"

// maxLogLine is the length at which a line is cut, so that a program that writes no line
// ends can't make the logger grow.
const maxLogLine = 16 << 10

// appendLogLine appends one line in the segment's format.
func appendLogLine(to []byte, at time.Time, stream byte, partial bool, text []byte) []byte {
	to = at.UTC().AppendFormat(to, logTimeLayout)
	full := byte(codeFull)
	if partial {
		full = codePart
	}
	to = append(to, ' ', stream, ' ', full, ' ')
	to = append(to, text...)
	return append(to, '\n')
}

var errLogLine = errors.New("not a line of a log segment")

// parseLogLine parses a line without its "\n". ended is true for the closing line of a run.
func parseLogLine(line []byte) (l LogLine, ended bool, err error) {
	at, ok := parseLogTime(line)
	if !ok {
		return LogLine{}, false, errLogLine
	}
	marks := line[len(logTimeLayout):logHeader]
	if marks[0] != ' ' || marks[2] != ' ' || marks[4] != ' ' {
		return LogLine{}, false, errLogLine
	}
	l = LogLine{At: at, Text: string(line[logHeader:]), Partial: marks[3] == codePart}
	switch marks[1] {
	case codeStdout:
		l.Stream = Stdout
	case codeStderr:
		l.Stream = Stderr
	case codeEnd:
		return l, true, nil
	default:
		return LogLine{}, false, errLogLine
	}
	return l, false, nil
}

// parseLogTime returns the time of a line. It reads it as RFC 3339, which is several times as fast as with a layout.
func parseLogTime(line []byte) (at time.Time, ok bool) {
	if len(line) < logHeader || line[len(logTimeLayout)-1] != 'Z' {
		return at, false
	}

	err := at.UnmarshalText(line[:len(logTimeLayout)])
	return at, err == nil
}

// splitOutput splits output into the text of the first line and the rest. partial means
// that the line was cut. ok is false if the output has no complete line yet.
func splitOutput(output []byte) (text, rest []byte, partial, ok bool) {
	at := bytes.IndexByte(output, '\n')
	switch {
	case at >= 0 && at <= maxLogLine:
		return output[:at], output[at+1:], false, true
	case len(output) > maxLogLine:
		return output[:maxLogLine], output[maxLogLine:], true, true
	}
	return nil, output, false, false
}
