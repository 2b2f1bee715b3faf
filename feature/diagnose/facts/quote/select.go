package quote

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/lifecycle/finding"
)

const (
	// Window is how far before a container's last line its errors are searched.
	Window = 5 * time.Minute
	// mostErrors bounds the errors that are quoted of one container.
	mostErrors = 2
	// persistent is the count from which an error is quoted even if it mentions a credential. The masks still apply.
	persistent = 3
)

// Line is a line of output, not masked.
type Line struct {
	At   time.Time
	Text string
}

// Select returns the last of some lines, and the latest that look like errors. Lines that differ only in numbers count as one.
func Select(lines []Line, mask Mask, now time.Time) (out container.Output) {
	if len(lines) == 0 {
		return out
	}

	last := lines[len(lines)-1]
	out.Last = container.Line{Count: 1, First: last.At, Age: now.Sub(last.At)}
	if !finding.MayShowCredential(last.Text) {
		out.Last.Text = mask.Line(last.Text)
	}

	for _, e := range errorsAfter(lines, last.At.Add(-Window), now) {
		if len(out.Errors) < mostErrors && (e.Count >= persistent || !mentionsCredential(e.Text)) {
			mentions := mentionsCredential(e.Text)
			e.Text = mask.Line(e.Text)
			if mentions {
				e.Text = tokenLike().ReplaceAllStringFunc(e.Text, hideIfMixed)
			}
			out.Errors = append(out.Errors, e)
		}
	}
	return out
}

// errorsAfter returns the newest error of each shape, not masked, the newest first.
func errorsAfter(lines []Line, after, now time.Time) (list []container.Line) {
	byShape := map[string]int{} // the index in list
	for _, line := range slices.Backward(lines) {
		if line.At.Before(after) || !looksLikeError(line.Text) {
			continue
		}

		shape := shapeOf(line.Text)
		if _, seen := byShape[shape]; !seen {
			byShape[shape] = len(list)
			list = append(list, container.Line{Text: line.Text, Age: now.Sub(line.At)})
		}
		e := &list[byShape[shape]]
		e.First = line.At
		e.Count++
	}
	return list
}

// LastError returns the last line that looks like an error and mentions no credential, or "".
func LastError(lines []string) string {
	for _, line := range slices.Backward(lines) {
		if looksLikeError(line) && !mentionsCredential(line) {
			return line
		}
	}
	return ""
}

// errorWords are in lower case.
var errorWords = []string{
	"error", "err ", "fail", "fatal", "panic", "exception", "crit]", "critical", "emerg", "severe", "segmentation fault",
	"cannot", "can't", "could not", "couldn't", "unable to", "denied", "refused", "not permitted", "not found", "not known", "no such",
	"no space", "no route", "unreachable", "timed out", "i/o timeout", "too many", "out of memory", "exceeded", "read-only file", "in use",
	"invalid", "missing", "not defined", "not set", "corrupt", "deadlock", "exhausted", "is full",
}

// routine matches the frames of stack traces, the records of access logs, low log levels, and counts of no errors.
var routine = lazy.Regexp(`^(?:  |\t)|"[A-Z]+ \S+ HTTP/[\d.]+" \d{3}|\b(?:TRACE|DEBUG|INFO|NOTICE)\b` +
	`|(?i:(?:\[|level"?[=:] ?"?)(?:trace|debug|info|notice|note)\b|\b(?:0|no) (?:error|fail)|(?:errors|failed|failures)"?[=:] ?0\b)`)

func looksLikeError(line string) bool {
	line = plainLine(line)
	lower := strings.ToLower(line)
	return slices.ContainsFunc(errorWords, func(word string) bool { return strings.Contains(lower, word) }) && !routine().MatchString(line)
}

// errorNames matches the names of common errors that only sound like a credential.
var errorNames = lazy.Regexp(`KeyError: '?[A-Za-z_]+'?$|duplicate key value|foreign key|password authentication failed`)

func mentionsCredential(line string) bool {
	return finding.MayShowCredential(errorNames().ReplaceAllString(line, ""))
}

// tokenLike matches a word that is long enough to be a credential.
var tokenLike = lazy.Regexp(`[\w+=-]{8,}`)

// hideIfMixed masks a word that has both digits and letters.
func hideIfMixed(word string) string {
	if strings.ContainsFunc(word, unicode.IsDigit) && strings.ContainsFunc(word, unicode.IsLetter) {
		return "***"
	}
	return word
}

// shapeOf returns the same text for lines that differ only in times, numbers and IDs.
func shapeOf(line string) string {
	words := strings.FieldsFunc(line, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return strings.ContainsFunc(word, unicode.IsDigit) }), " ")
}
