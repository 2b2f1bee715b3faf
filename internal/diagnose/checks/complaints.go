package checks

import (
	"fmt"
	"slices"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// A complaint is a line that may tell of a failure, but is too rare or too vague for [Output.Check]. Only `why` shows it.

// complaintAge is how long a complaint is shown, or lastWordsAge if no other line has followed it.
// An exception or a panic also gets the longer time, since it may have ended a thread while the others write on.
const complaintAge, lastWordsAge = 2 * time.Minute, time.Hour

// complaintWords are in lower case.
var complaintWords = []string{
	"error", "warn", "fail", "cannot", "can't", "could not", "couldn't", "unable to", "exhausted", "exceed", "denied", "refus", "reject",
	"invalid", "timed out", "expired", "not allowed", "not found", "too many", "too large", "too long", "mismatch", "deadlock",
	"alarm", "corrupt", "is full", "not available", "unavailable", "aborted", "forbidden", "exception", "panic",
}

// isComplaint ignores the failures of visitors, the frames of a traceback, and levels below warning.
func isComplaint(text string) bool {
	lower := strings.ToLower(text)
	if !slices.ContainsFunc(complaintWords, func(word string) bool { return strings.Contains(lower, word) }) {
		return false
	}

	indented := strings.HasPrefix(text, "  ") || strings.HasPrefix(text, "\t")
	byVisitor := accessLog.MatchString(text) || aboutRequest.MatchString(text) || strings.Contains(text, visitorsHandshake)
	return !indented && !byVisitor && !slices.Contains(strings.Split(lowLevels, "|"), levelOf(text))
}

// Complaints quotes the last complaint of each container in whose output the latest [Output.Check] has found no ongoing error.
func (o *Output) Complaints(containers []Container) (found []*apiv1.Finding) {
	for _, c := range containers {
		l := o.logs[c.ID]
		if l == nil || l.reported || !l.hasRecentComplaint(c, o.Now()) {
			continue
		}

		if line := quoted(c, l.complaint); line != "" && !errorMayShowCredential(l.complaint) {
			f := finding.Finding{
				Code: pod.LastComplaint, Severity: finding.Notice, Since: l.complained,
				Figures:  map[string]string{finding.FigureEvidence: finding.ForWhy, "line": line},
				Sentence: fmt.Sprintf("has lately written %q", line),
			}
			if asError(l.complaint) != "" {
				f.Figures[finding.FigureFailure] = "true"
			}
			found = append(found, c.report(f))
		}
	}
	return found
}

// hasRecentComplaint ignores one from the container's start, and one that a finding quotes.
func (l *log) hasRecentComplaint(c Container, now time.Time) bool {
	age := now.Sub(l.complained)
	mayBeFinal := l.complaint == l.latest || exception().MatchString(l.complaint)
	recent := age <= complaintAge || (age <= lastWordsAge && mayBeFinal)
	isQuoted := l.leader != nil && l.leader.newest == l.complaint && age < linger
	return recent && !isQuoted && l.complained.Sub(c.Started) >= localStart
}
