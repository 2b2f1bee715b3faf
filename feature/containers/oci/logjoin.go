package oci

import (
	"cmp"
	"strings"
	"time"
	"unicode/utf8"
)

// maxJoinedLine is the length of the longest line that readers get whole. A longer one comes in parts, so that a program
// that writes no line ends can't exhaust a reader's memory.
const maxJoinedLine = 16 << 20

// gapNote stands in for the lines that a reader has missed.
const gapNote = "[lines of output may be missing: the log was rotated before they were read]"

// lineJoiner joins the parts into which the logger has cut long lines.
type lineJoiner struct {
	run uint64
	// limit replaces maxJoinedLine, unless it is 0.
	limit int
	// begun means that a part was added. gap means that parts after it were deleted before they could be read.
	begun, gap bool
	// open holds the unfinished line of Stdout and of Stderr: its last part, its text so far, and whether its beginning was passed on.
	open [2]struct {
		last      LogLine
		text      strings.Builder
		continued bool
	}
}

// add passes a line on to each once it is complete. It has the time of its last part, so that times never decrease.
func (j *lineJoiner) add(part LogLine, each func(LogLine) error) error {
	if part.Run != j.run || j.gap { // the logger of the run before may have died within a line
		if err := j.flush(each); err != nil {
			return err
		}
	}
	if j.gap {
		// The note has a time of its own, so a reader that resumes at the part's time neither gets it nor counts it as a line.
		note := LogLine{At: part.At.Add(-time.Nanosecond), Stream: Stderr, Run: part.Run, Text: gapNote, IsGap: true}
		if err := each(note); err != nil {
			return err
		}
	}
	if part.Run != j.run {
		j.open[0].continued, j.open[1].continued = false, false
	}
	j.run, j.begun, j.gap = part.Run, true, false

	stream := 0
	if part.Stream == Stderr {
		stream = 1
	}
	open := &j.open[stream]

	if open.text.Len() == 0 && !open.continued && !part.Partial {
		return each(part)
	}

	open.last = part
	open.text.WriteString(part.Text)
	if part.Partial && open.text.Len() < cmp.Or(j.limit, maxJoinedLine) {
		return nil
	}
	if !part.Partial {
		return j.emit(stream, 0, false, each)
	}
	return j.emit(stream, cutCharacter(open.text.String()), true, each)
}

// cutCharacter returns how many bytes at the end of a text are only the beginning of a character.
func cutCharacter(text string) int {
	for n := 1; n < utf8.UTFMax && n <= len(text); n++ {
		if end := text[len(text)-n:]; !utf8.FullRuneInString(end) {
			return n
		}
	}
	return 0
}

// skip records that parts are missing. Before the first part, the log just begins later.
func (j *lineJoiner) skip() { j.gap = j.begun }

// flush passes on the unfinished lines.
func (j *lineJoiner) flush(each func(LogLine) error) error {
	for stream := range j.open {
		if j.open[stream].text.Len() == 0 {
			continue
		}
		if err := j.emit(stream, 0, true, each); err != nil {
			return err
		}
	}
	return nil
}

// emit passes on the text of a stream, apart from its last keep bytes, which begin the next part.
func (j *lineJoiner) emit(stream, keep int, partial bool, each func(LogLine) error) error {
	open := &j.open[stream]
	line, text := open.last, open.text.String()
	line.Text, line.Partial, line.Continued = text[:len(text)-keep], partial, open.continued

	open.continued = partial
	open.text.Reset()
	open.text.WriteString(text[len(text)-keep:])
	return each(line)
}
