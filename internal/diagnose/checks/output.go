package checks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

const (
	// repeated is the number of lines from which a series is reported.
	repeated = 3
	// A symptom is only a notice while a container starts. One that involves another program gets more time.
	localStart  = 10 * time.Second
	remoteStart = 30 * time.Second
	// A series has stopped after three times its usual gap, but no sooner than this.
	shortestSilence = time.Minute
	// longSilence is how long the container of a job may write nothing before that is worth a notice.
	longSilence = time.Minute
	// requote is how long a quoted line must be absent before another line of its series replaces it.
	requote = 10 * time.Second

	// chainLines is how many lines of a series one error may have, as a chain of exceptions does.
	chainLines = 8
	// maxSeries bounds the series without a symptom of one container, and maxReported its findings.
	maxSeries   = 32
	maxReported = 2
	// quoteRunes bounds a quoted line.
	quoteRunes = 240
)

// LogMark has the fields of oci.LogMark, which explains them.
type LogMark struct {
	Part   uint64
	Offset int64
}

// Output reports the containers whose output keeps telling of a failure. It is not for concurrent use.
type Output struct {
	Now func() time.Time

	logs map[string]*log // by the container's ID
}

// log is the state of the scan of one container's output.
type log struct {
	mark LogMark
	// series is sorted by the time of the last line.
	series []*series
	// leader is the series that was reported first at the last look.
	leader *series
	// latest is the last line, not masked, and written its time.
	latest  string
	written time.Time
	// message is the last line that is no part of an access log, not masked, and said its time.
	message string
	said    time.Time
	// complaint is the last line that complains, not masked, and complained its time.
	complaint  string
	complained time.Time
	frames     frames
	// inTraceback says that only frames have followed the heading of a traceback.
	inTraceback bool
	// reported says that the last look has found an error that goes on.
	reported bool
}

// series is a sequence of lines with the same symptom, or else with the same shape. No gap in it is as long as linger.
type series struct {
	failureLine // of the quoted line

	count       int
	first, last time.Time
	// text is the quoted line, not masked. It changes rarely, since each change is sent to all machines.
	text string
	// seen is the time of the last line with its shape, and seenCount the count before that line.
	seen      time.Time
	seenCount int
	// introduces says that a traceback has followed one of its lines. The last line of that traceback says more.
	introduces bool
	// newest is the last line, not masked.
	newest string
	// quote is text as findings show it, or "" if it has not been masked.
	quote string
	// detail is the line after text if that gives its reason, not masked. detailQuote is to it as quote is to text.
	detail, detailQuote string
	// detailSeen is the time of the last detail with its shape.
	detailSeen time.Time
}

// Check reads the new output of the containers, and forgets all others.
func (o *Output) Check(containers []Container) (found []*apiv1.Finding) {
	logs := map[string]*log{}
	for _, c := range containers {
		l := cmp.Or(o.logs[c.ID], &log{})
		logs[c.ID] = l
		l.mark = c.Output(l.mark, l.add)

		list := slices.Concat(l.findings(c, o.Now()), l.silence(c, o.Now()), l.slowInit(c, o.Now()))
		l.reported = slices.ContainsFunc(list, func(f finding.Finding) bool { return f.Figures[pod.FigureOngoing] != "" })
		for _, f := range list {
			found = append(found, c.report(f))
		}
	}
	o.logs = logs
	return found
}

func (l *log) add(at time.Time, text string) {
	text = plainLine(text)
	line, failed := classify(text)
	if !failed && strings.Contains(text, userAgent) {
		return // it records a request of [ErrorPages]
	}

	previous, inFrame := l.latest, l.frames.next(text)
	l.latest, l.written = text, at
	if inFrame {
		return
	}

	if !strings.Contains(text, " HTTP/") {
		l.message, l.said = text, at
	}
	if l.inTraceback && !failed && raised().MatchString(text) {
		line, failed = failureLine{shape: shapeOf(strings.ToLower(text))}, true
	}
	l.inTraceback = line.heading

	if n := len(l.series); n > 0 && l.series[n-1].newest == previous && isDetail(text) {
		l.series[n-1].noteDetail(at, text)
	}
	if isComplaint(text) {
		l.complaint, l.complained = text, at
	}

	if !failed {
		return
	}
	if n := len(l.series); line.heading && n > 0 && l.series[n-1].newest == previous && !unlevelled().MatchString(previous) {
		l.series[n-1].introduces = true
	}

	l.expire(at)
	s := &series{first: at}
	if i := slices.IndexFunc(l.series, func(s *series) bool { return s.continuesWith(line) }); i >= 0 {
		s = l.series[i]
		l.series = slices.Delete(l.series, i, i+1)
	} else if len(l.series) >= maxSeries {
		if oldest := slices.IndexFunc(l.series, func(s *series) bool { return s.symptom == nil }); oldest >= 0 {
			l.series = slices.Delete(l.series, oldest, oldest+1)
		}
	}
	l.series = append(l.series, s)

	if s.count == 0 || s.prefers(line, at) {
		s.failureLine, s.text, s.quote = line, strings.Clone(text), ""
		s.detail, s.detailQuote = "", ""
	}
	if line.shape == s.shape {
		s.seen, s.seenCount = at, s.count
	}
	s.count++
	s.last, s.newest = at, text
}

// noteDetail records the detail of the newest line. Both replace the quoted ones once the quoted detail has stopped.
func (s *series) noteDetail(at time.Time, text string) {
	switch {
	case shapeOf(text) == shapeOf(s.detail):
		s.detailSeen = at
	case shapeOf(s.newest) == shapeOf(s.text) && (s.detail == "" || at.Sub(s.detailSeen) > requote):
		s.text, s.quote = strings.Clone(s.newest), ""
		s.detail, s.detailQuote, s.detailSeen = strings.Clone(text), "", at
	}
}

// prefers reports whether a line should replace the quoted one. Of the lines of one error, the best is one that names the server.
func (s *series) prefers(line failureLine, at time.Time) bool {
	gone := line.shape != s.shape && at.Sub(s.seen) > requote
	if line.namesServer == s.namesServer {
		return gone
	}
	return line.namesServer || (gone && s.count-s.seenCount > chainLines)
}

func (l *log) expire(now time.Time) {
	l.series = slices.DeleteFunc(l.series, func(s *series) bool { return now.Sub(s.last) >= linger })
}

func (s *series) continuesWith(line failureLine) bool {
	return s.symptom == line.symptom && s.routine == line.routine && (s.symptom != nil || s.shape == line.shape)
}

// findings describes the worst series. Other errors beside a warning are mostly its consequences, so they are left out.
func (l *log) findings(c Container, now time.Time) (list []finding.Finding) {
	l.expire(now)
	ranked := slices.DeleteFunc(slices.Clone(l.series), func(s *series) bool {
		once := (s.grave && s.last.Sub(c.Started) >= localStart) || (l.endsWith(s, now) && (s.grave || onlyWaiting(c) != ""))
		return s.count < repeated && !once
	})
	slices.Reverse(ranked) // of equal ones the later wins, as the last line of a traceback says most
	slices.SortStableFunc(ranked, func(a, b *series) int {
		return cmp.Or(cmp.Compare(b.severity(c, now), a.severity(c, now)), cmp.Compare(a.rank(now), b.rank(now)),
			cmp.Compare(l.standing(b), l.standing(a)), cmp.Compare(b.count, a.count))
	})
	if len(ranked) > 0 {
		l.leader = ranked[0]
	}

	for i, s := range ranked[:min(len(ranked), maxReported)] {
		if i == 0 || s.severity(c, now) == finding.Warning {
			list = append(list, l.describe(s, c, now))
		}
	}
	return list
}

// endsWith reports whether a series has the last line, and nothing has followed it for some time.
func (l *log) endsWith(s *series, now time.Time) bool {
	return s.last.Equal(l.written) && now.Sub(s.last) >= remoteStart && !s.routine
}

// describe returns the finding of a series. It tells of a program that has died behind the script that started it.
func (l *log) describe(s *series, c Container, now time.Time) finding.Finding {
	f := s.finding(c, now)
	if !l.endsWith(s, now) {
		return f
	}

	if names := onlyWaiting(c); names != "" {
		f.Sentence += fmt.Sprintf("; it has written nothing since, and runs only %s", names)
		f.Remedy.Text += " If its program has ended, start that with `exec` and in the foreground, so that the container restarts."
	}
	return f
}

// standing is the count by which series compete. The leader's counts thrice, so that two errors of similar rates don't keep
// changing places: each change is sent to all machines.
func (l *log) standing(s *series) int {
	if s == l.leader {
		return 3 * s.count
	}
	return s.count
}

// rank is the position of the symptom in the table. Series without one follow, then those that lead to an exception, and last
// all that have stopped.
func (s *series) rank(now time.Time) int {
	if s.stopped(now) {
		return len(symptoms) + 3 + s.rank(s.last)
	}

	for i := range symptoms {
		if s.symptom == &symptoms[i] {
			return i
		}
	}
	switch {
	case s.heading:
		return len(symptoms) + 2
	case s.introduces:
		return len(symptoms) + 1
	}
	return len(symptoms)
}

func (s *series) stopped(now time.Time) bool {
	gap := s.last.Sub(s.first) / time.Duration(max(s.count-1, 1))
	return now.Sub(s.last) > max(shortestSilence, 3*gap)
}

func (s *series) severity(c Container, now time.Time) finding.Severity {
	if s.symptom == nil || s.routine || s.count < repeated || s.stopped(now) {
		return finding.Notice
	}
	if age := s.last.Sub(c.Started); age < localStart || (s.symptom.remote && age < remoteStart) {
		return finding.Notice
	}
	return finding.Warning
}

func (s *series) finding(c Container, now time.Time) finding.Finding {
	f := finding.Finding{
		Code: pod.ErrorsInOutput, Severity: s.severity(c, now), Since: s.first, Remedy: readLogs(c),
		Figures: map[string]string{"count": fmt.Sprint(s.count)},
	}
	noun, warns := "an error", strings.HasPrefix(levelOf(s.text), "w")
	if warns {
		noun = "a warning"
	}
	what := noun
	if s.symptom != nil {
		what = fmt.Sprintf("%s like %q", noun, s.symptom.texts[0])
		f.Figures[finding.FigureCause], f.Remedy = s.symptom.name, s.symptom.remedy(c, s.text)
	}

	verb, times := "keeps reporting", fmt.Sprintf(", at least %d times", roundDown(s.count))
	if s.count < repeated {
		verb, times = "runs on, but has reported", ""
	} else if s.stopped(now) {
		verb = "has lately reported"
	}
	if m, ok := c.Setup.MountOf(finding.FileIn(s.text)); ok && m.Type == pod.MountValues && s.grave && s.symptom == nil {
		f.Remedy = finding.Advise("The line names a file of %s. A program that rejects a changed file keeps its old settings, and fails "+
			"at its next start. Correct the file, or undo its change with `peer rollback`.", m.Field)
	}

	if !s.stopped(now) && s.last.Sub(c.Started) >= remoteStart {
		f.Figures[pod.FigureOngoing] = "true"
	}

	if s.quote == "" {
		s.quote = quoted(c, s.text)
	}
	if remedy, ok := missingInWorkDir(c, s.text); ok && s.symptom == nil && serverIn(s.text) == "" { // or the file is that server's
		f.Remedy = remedy
	}
	if remedy, ok := missingInTmpfs(c, s.text); ok && s.symptom == nil {
		f.Remedy = remedy
	}
	if remedy, ok := missingVariable(c, s.quote); ok && s.symptom == nil {
		f.Remedy = remedy
	}
	if s.stopped(now) && s.last.Sub(c.Started) < remoteStart && warns {
		f.Remedy = finding.Remedy{} // the program has only warned at its start, and runs on
	}
	if s.quote != "" {
		f.Figures["line"] = s.quote
		f.Sentence = fmt.Sprintf("%s %s%s: %q", verb, noun, times, s.quote) + s.detailClause(c)
	} else {
		f.Sentence = fmt.Sprintf("%s %s%s; the line is not quoted, as it may contain a secret", verb, what, times)
	}
	return f
}

// detailClause returns the clause that quotes the detail, or "".
func (s *series) detailClause(c Container) string {
	if s.detail != "" && s.detailQuote == "" {
		_, s.detailQuote, _ = strings.Cut(quoted(c, s.detail), detailMark)
	}
	if s.detailQuote == "" {
		return ""
	}
	return fmt.Sprintf(", with the detail %q", s.detailQuote)
}

// silence reports the container of a job that has stopped writing. Its last line often names the reason.
func (l *log) silence(c Container, now time.Time) []finding.Finding {
	if !c.Job || l.written.IsZero() || now.Sub(l.written) < longSilence {
		return nil
	}

	f := finding.Finding{
		Code: pod.OutputStopped, Severity: finding.Notice, Since: l.written, Sentence: "has written nothing for more than a minute",
	}
	if quote := quoted(c, l.latest); quote != "" {
		f.Sentence += fmt.Sprintf("; its last line was %q", quote)
	}
	return []finding.Finding{f}
}

// slowInit quotes an init container that keeps its pod from starting.
func (l *log) slowInit(c Container, now time.Time) []finding.Finding {
	if !c.Init || l.written.IsZero() || now.Sub(c.Started) < longSilence {
		return nil
	}
	quote := quoted(c, l.latest)
	if quote == "" {
		return nil
	}

	return []finding.Finding{{
		Code: pod.InitSlow, Severity: finding.Notice, Since: c.Started, Remedy: readLogs(c),
		Sentence: fmt.Sprintf("has held up the pod's start for more than a minute; its last line was %q", quote),
	}}
}

// roundDown returns the greatest of 3, 10, 30, 100 and so on up to a count, so that a sentence does not change with each line.
func roundDown(count int) int {
	power := 1
	for power*10 <= count {
		power *= 10
	}
	if count >= 3*power {
		return 3 * power
	}
	return power
}
