package finding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
)

// Severity says how bad a finding is. A greater one is worse.
type Severity uint8

// The severities. None is that of an object without findings.
const (
	None     Severity = iota
	Notice            // worth knowing; the object does its work
	Warning           // the object does only a part of its work, or will soon fail
	Critical          // the object does not do its work
)

var severityNames = [...]string{"", "notice", "warning", "critical"}

// String returns the name that the API uses, or "" for None.
func (s Severity) String() string { return severityNames[s] }

// ParseSeverity returns the severity with a name. An unknown name, as from a later release, gives Warning.
func ParseSeverity(name string) Severity {
	if i := slices.Index(severityNames[:], name); i > 0 {
		return Severity(i)
	}
	return Warning
}

// Finding is one problem of one object. The cause that holds up an object's steps has the same form.
type Finding struct {
	Object api.Key
	// Code is for programs, and never changes. It is that of a [Doc], or an error code of package api.
	Code     string
	Severity Severity
	Layer    Layer
	// Symptom says how a harm shows, if its cause may be another finding. Explains holds the symptoms that this finding can cause, at its
	// object and at those that depend on it.
	Symptom, Explains Symptoms
	// Machine is where the problem is, or "".
	Machine string
	// Since is when the problem began, or was first observed; zero if that is unknown.
	Since time.Time
	// Observed is when a machine last saw the problem; zero if it follows from the replicated state.
	Observed time.Time
	Details
	// Figures holds further values for the programs of users. No decision reads them.
	Figures map[string]string
	// Sentence describes the problem, and names the object. Its first clause, up to a semicolon or the end of the line, states the
	// problem in at most about 100 characters. No decision reads it.
	Sentence string
	// Topic names the part of a machine that `peer doctor` lists the finding under, if that is neither its Check nor its Object.
	Topic string
	// Effect says in a few words how a harm affects its object, as in "requests to site/shop fail". It follows the cause in a headline.
	Effect string
	Remedy Remedy

	Root Root
	// Because is another object that is at fault, or zero. If that is held up or was deleted, its explanation continues the
	// sentence, and its remedy replaces this one.
	Because api.Key
	// Suspects says that Because is only a suspect. The finding is dropped if nothing is known against that object.
	Suspects bool
	// ServerDown says that Because is down, or is a suspect that needs a server that is down.
	// It is false if that rests on a member's report.
	ServerDown bool
	// Blocks says that `why` calls the object blocked, although its steps are done.
	Blocks bool
	// Intended says that people have asked for this state, as by scaling to 0. Among the cluster's problems, it is only a notice.
	Intended bool
	// Continues is the code of an error that comes and goes, and that this finding describes in between. The cluster's problem
	// keeps that code.
	Continues string
}

// Remedy says what to do.
type Remedy struct {
	Text    string // whole sentences, or ""
	Command string // the command that Text recommends first, or ""
	Fix     string // shell commands for `peer doctor --fix`, one per line, or ""
}

// Advise returns a remedy without a command.
func Advise(format string, args ...any) Remedy { return Remedy{Text: fmt.Sprintf(format, args...)} }

// Run returns a remedy with a command. The text has one %s, where the command belongs.
func Run(text, command string) Remedy {
	return Remedy{Text: fmt.Sprintf(text, "`"+command+"`"), Command: command}
}

// ForCode returns the general remedy for an error code of package api.
func ForCode(code string) Remedy {
	doc, _ := api.CodeByName(code)
	return Remedy{Text: doc.Do}
}

// List joins one or more names for a sentence. Of a long list, it names only the first.
func List(names []string) string {
	const most = 5
	switch last := len(names) - 1; {
	case last >= most:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	case last > 0:
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

// Doc documents a code.
type Doc struct {
	Code  string
	Means string
}

// Worst returns the greatest severity in a list.
func Worst(list []Finding) (worst Severity) {
	for _, f := range list {
		worst = max(worst, f.Severity)
	}
	return worst
}

// Hint returns a notice that only `why` shows. It suits a setting that is valid, and may not have the intended effect.
func Hint(code, sentence string, remedy Remedy) Finding {
	return Finding{Code: code, Severity: Notice, Layer: Evidence, Sentence: sentence, Remedy: remedy}
}

// Rank sorts the worst findings first, and among equally bad ones the harms, the causes, and then the quotes. Otherwise it keeps the
// order. Of findings that would print the same, as when several machines observe one thing, only the first stays.
func Rank(list []Finding) []Finding {
	isQuote := func(f Finding) int {
		if f.Quote != "" {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(list, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(a.Layer, b.Layer), isQuote(b)-isQuote(a))
	})

	said := map[string]bool{}
	return slices.DeleteFunc(list, func(f Finding) bool {
		repeated := said[f.Sentence]
		said[f.Sentence] = true
		return repeated
	})
}
