package checks

import (
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
)

const (
	// lineBytes is how much of a line counts. From this length on, a mask expects a line to be cut.
	lineBytes = 1024
	// shapeWords is the number of words by which lines are told apart.
	shapeWords = 8
	// visitorsHandshake is what Go's server writes about a visitor that fails at TLS.
	visitorsHandshake = "TLS handshake error from"
)

// failureLine is a line of output that tells of a failure.
type failureLine struct {
	// symptom is nil for a line that only calls itself an error.
	symptom *symptom
	// routine says that the program gave the line a level below warning.
	routine bool
	// grave says that it has a level above error, so that it counts even if it occurs once.
	grave bool
	// heading says that it only begins the report of an error, whose text follows.
	heading bool
	// namesServer says that its symptom involves another program, and that it has that one's address.
	namesServer bool
	// shape is the same for lines that differ only in times, numbers and IDs.
	shape string
}

var (
	colour = regexp.MustCompile("\x1b\\[[0-9;]*m")
	// accessLog matches a server's record of a request. Its status is the visitor's failure, and its text is the visitor's too.
	accessLog = regexp.MustCompile(`"[A-Z]+ \S+ HTTP/[\d.]+" \d{3}`)
	// aboutRequest matches a line of nginx's error log, which repeats the visitor's path. systemError matches the part that is nginx's.
	aboutRequest = regexp.MustCompile(`, request: "`)
	systemError  = regexp.MustCompile(`\((\d+): [^)]*\)(?: while [a-z ]+)?, client: `)
	// query matches the query of a URL, which may hold a visitor's token.
	query = regexp.MustCompile(`\?[^\s"=]+=[^\s"]*`)
	// routine matches lines that are no complaint about the program: those of PostgreSQL's and klog's lowest levels, and those of Go's
	// server about its visitors.
	routine = regexp.MustCompile(`\bLOG:  |^I\d{4} |` + visitorsHandshake)
	// oneSession matches the high levels that PostgreSQL and nginx use for the failure of a single connection.
	oneSession = regexp.MustCompile(`\bFATAL:  |\[crit\]`)
	// level matches the level of a log line: INFO, [info], level=info, "level":"info", or "info:" after at most one word.
	level = lazy.Regexp(`\b(` + strings.ToUpper(levels) + `)\b` +
		`|(?i:(?:\[|:|\b(?:level|lvl|severity)"?[=:] ?"?)(` + levels + `)(?:\]|"|\s)|^(?:\S+ )?(` + levels + `):)`)
	// unlevelled matches errors without a level: exceptions, and the failures of HTTP clients and of shells.
	unlevelled = lazy.Regexp(exceptionPattern + `|returned error: |status code:? [45]\d\d|^curl: \(\d+\)|Segmentation fault` +
		`|I/O error|Input/output error|: (?:command )?not found$|: No such file or directory`)
	exception = lazy.Regexp(exceptionPattern)
	// raised matches the line that ends a traceback. The class of that exception may have any name.
	raised = lazy.Regexp(`^[A-Za-z_][\w.]*(?:: |$)`)
	// requestContext matches the end of a line of nginx's error log. Its groups have the upstream's address.
	requestContext = lazy.Regexp(`, client: \S+, server: (?:.*(, upstream: )"(\w+://[^/"]*:\d+))?.*`)
)

// exceptionPattern matches exceptions and panics.
const exceptionPattern = `^Traceback \(|^(?:Uncaught |Caused by: )?[\w.$]*(?:Error|Exception)(?::| in thread )` +
	`|^[\w.]+\.(?:errors?|exceptions?)\.[A-Z]\w*: |\bpanic(?:ked at| serving)`

// The numbers of the system errors that a visitor causes with a wrong path.
const noSuchFile, notADirectory = "2", "20"

const (
	lowLevels   = "trace|debug|dbg|info|inf|notice"
	graveLevels = "crit|critical|emerg|fatal|panic"
	levels      = lowLevels + "|warn|warning|wrn|error|err|severe|" + graveLevels
)

// errorHints spares most lines the regular expressions. Each line that they take for an error contains one, in lower case.
var errorHints = []string{
	"err", "severe", "crit", "emerg", "fatal", "panic", "traceback", "exception", "status code", "curl:", "fault", "not found", "no such",
}

// plainLine returns the part of a line that counts, without colours.
func plainLine(text string) string {
	if strings.Contains(text, "\x1b") {
		text = colour.ReplaceAllString(text, "")
	}
	return text[:min(len(text), lineBytes)]
}

// classify reports whether a line tells of a failure.
func classify(text string) (l failureLine, failed bool) {
	lower := strings.ToLower(text)
	if aboutRequest.MatchString(text) {
		own := systemError.FindAllStringSubmatch(lower, -1)
		switch {
		case len(own) == 0:
			lower = "error of a request"
		case len(own) > 1: // a forgery
			return l, false
		case (own[0][1] == noSuchFile || own[0][1] == notADirectory) && !missesOwnFile(text): // a visitor's mistake
			return l, false
		default:
			lower = "error " + own[0][0]
		}
	}
	contains := func(part string) bool { return strings.Contains(lower, part) }
	if i := slices.IndexFunc(symptoms, func(s symptom) bool { return slices.ContainsFunc(s.texts, contains) }); i >= 0 {
		l.symptom = &symptoms[i]
	} else if !slices.ContainsFunc(errorHints, contains) {
		return l, false
	}
	if accessLog.MatchString(text) {
		return l, false
	}

	switch name := levelOf(text); {
	case slices.Contains(strings.Split(lowLevels, "|"), name) || routine.MatchString(text):
		l.routine = true
	case strings.HasPrefix(name, "w"): // a warning counts only with a symptom
	case name == "":
		failed = unlevelled().MatchString(text)
	default:
		failed, l.grave = true, slices.Contains(strings.Split(graveLevels, "|"), name) && !oneSession.MatchString(text)
	}
	l.shape, l.heading = shapeOf(lower), strings.HasPrefix(text, "Traceback (")
	l.namesServer = l.symptom != nil && l.symptom.remote && serverIn(text) != ""
	return l, failed || l.symptom != nil
}

// fileAndRequest matches the file or socket that nginx could not use, and the path that the visitor asked for.
var fileAndRequest = lazy.Regexp(`^[^"]*\(\) (?:"|to )((?:unix:)?/[^"]*[^"/])"? failed \([^"]*, request: "[A-Z]+ ([^"?#]+)[^"]* HTTP/`)

// missesOwnFile reports whether a line is about a file that the server's settings name, and not the visitor's path.
func missesOwnFile(text string) bool {
	groups := fileAndRequest().FindStringSubmatch(text)
	if groups == nil {
		return false
	}

	asked, err := url.PathUnescape(groups[2])
	if err != nil || !isServerFile(groups[1], asked) {
		return false
	}
	file, name := groups[1]+"/", path.Base(path.Clean(asked))
	return name == "/" || (!strings.Contains(file, name+"/") && !strings.Contains(file, name+"."))
}

// isServerFile reports whether a file is a socket, a setting or a list of users. Any other may be a page, which a rewrite or an
// error_page has given another name than the visitor's path.
func isServerFile(file, asked string) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(file, prefix) }
	switch {
	case strings.Contains(path.Base(file), "htpasswd"):
		return !strings.Contains(asked, "htpasswd")
	case hasPrefix("/etc/nginx/html/"): // the default root of the official image
		return false
	}
	return slices.ContainsFunc([]string{"unix:", "/etc/", "/usr/local/etc/", "/run/", "/var/run/"}, hasPrefix)
}

// frames recognizes the frames of Python's tracebacks, which show source code and no error. The zero value allows for output that
// begins inside a frame.
type frames struct{ outside bool }

// next reports whether the next line belongs to a frame.
func (f *frames) next(text string) bool {
	inside := strings.HasPrefix(text, `  File "`) || (!f.outside && strings.HasPrefix(text, "    "))
	f.outside = !inside
	return inside
}

// withoutFrames returns a copy of some lines in which those of frames are empty.
func withoutFrames(lines []string) []string {
	var f frames
	kept := make([]string, len(lines))
	for i, text := range lines {
		if !f.next(plainLine(text)) {
			kept[i] = text
		}
	}
	return kept
}

// hostAndPort matches the usual ways to name a server, and sourceLine the places in code that look like one.
var (
	hostAndPort = lazy.Regexp(`host='[\w.:-]{1,80}', port=\d{1,5}|[\w.:"()-]{1,80},? port \d{2,5}\b` +
		`|(?:\b\d{1,3}(?:\.\d{1,3}){3}|\[[[:xdigit:]:]{2,39}\]|\b[a-z][\w.-]{0,80}):\d{2,5}\b`)
	sourceLine = lazy.Regexp(`(?:\.(?:go|py|js|ts|rb|rs|php|java|c|cc|cpp)|^pid|^line|^errno|^code):\d+$`)
)

// serverIn returns the first host and port in a line, or "". A line that may show a credential has none, so that it is never preferred.
func serverIn(text string) string {
	for _, server := range hostAndPort().FindAllString(text, -1) {
		if !sourceLine().MatchString(server) && !finding.MayShowCredential(text) {
			return server
		}
	}
	return ""
}

// LastError returns the last of some lines of output that tells of a failure and is more than a warning, or "".
func LastError(lines []string) string {
	for _, text := range slices.Backward(withoutFrames(lines)) {
		if quote := asError(text); quote != "" {
			return quote
		}
	}
	return ""
}

// asError returns a line as [LastError] does, or "" if it is no error.
func asError(text string) string {
	text = plainLine(text)
	if line, failed := classify(text); failed && !line.routine && !strings.HasPrefix(levelOf(text), "w") {
		return query.ReplaceAllString(strings.TrimSpace(text), "?...")
	}
	return ""
}

// errorNames matches the names of common errors that only sound like a credential.
var errorNames = lazy.Regexp(`KeyError: '?[A-Za-z_]+'?$|duplicate key value|foreign key|password authentication failed`)

func errorMayShowCredential(text string) bool {
	return finding.MayShowCredential(errorNames().ReplaceAllString(text, ""))
}

// detailMark begins the line with which PostgreSQL gives the reason for the error before it.
const detailMark = "DETAIL:  "

// safeDetail matches the details that can't repeat a client's data.
var safeDetail = lazy.Regexp(`^(?:Role "[^"]+" does not exist|User "[^"]+" has (?:an expired password|no password assigned)` +
	`|Password does not match for user "[^"]+"|Process \d+ waits for [\w ]+; blocked by process \d+)\.$`)

// isDetail reports whether a line gives the reason for the previous one, and is safe to quote.
func isDetail(text string) bool {
	_, detail, found := strings.Cut(text, detailMark)
	return found && safeDetail().MatchString(detail)
}

// Excerpt returns the last count lines of some output, after the last errors that precede them. A line "..." stands for each gap.
// It adds no error that may show a credential.
func Excerpt(lines []string, count int) []string {
	const mostErrors = 2
	first := max(len(lines)-count, 0) // the index of the first line that is shown
	shown, shapes := slices.Clone(lines[first:]), map[string]bool{}
	for _, text := range shown {
		shapes[shapeOf(plainLine(text))] = true
	}

	lines = withoutFrames(lines)
	for i, added := first-1, 0; i >= 0 && added < mostErrors; i-- {
		text := asError(lines[i])
		if line, _ := classify(text); text == "" || line.heading || shapes[shapeOf(text)] {
			continue
		}
		if errorMayShowCredential(text) {
			continue
		}

		if i+1 < first {
			shown = slices.Insert(shown, 0, "...")
		}
		shown = slices.Insert(shown, 0, text)
		first, shapes[shapeOf(text)] = i, true
		added++
	}
	return shown
}

// levelOf returns the first level that a line names, in lower case, or "".
func levelOf(text string) string {
	groups := level().FindStringSubmatch(text)
	if groups == nil {
		return ""
	}
	return strings.ToLower(strings.Join(groups[1:], "")) // only one has matched
}

func shapeOf(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`",=`, r) })
	words = slices.DeleteFunc(words, func(w string) bool {
		return strings.ContainsFunc(w, unicode.IsDigit) || !strings.ContainsFunc(w, unicode.IsLetter)
	})
	return strings.Join(words[:min(len(words), shapeWords)], " ")
}
