package notify

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/lifecycle/finding"
)

// Message is all the news of one alert at one time. Its JSON is the body of a webhook, so its keys never change.
type Message struct {
	Alert   string    `json:"alert"`
	Cluster string    `json:"cluster"`
	Sender  string    `json:"sender"`
	Time    time.Time `json:"time"`
	// Test says that a person has asked for the message. It has no problems.
	Test bool `json:"test,omitempty"`
	// Problems lists those that are firing first, and among them the worst.
	Problems []Problem `json:"problems"`
}

// The states of a problem.
const (
	Firing   = "firing"
	Resolved = "resolved"
)

// Problem is the beginning or the end of one problem.
type Problem struct {
	ID       string    `json:"id"`
	State    string    `json:"state"`
	Severity string    `json:"severity"`
	Object   string    `json:"object"`
	Code     string    `json:"code"`
	Since    time.Time `json:"since"`
	Ended    time.Time `json:"ended,omitzero"`
	// Missed says that the problem has ended before its beginning was delivered.
	Missed   bool     `json:"missed,omitempty"`
	Cause    string   `json:"cause"`
	Remedy   string   `json:"remedy,omitempty"`
	Command  string   `json:"command,omitempty"`
	Affected []string `json:"affected,omitempty"`
}

// Title summarizes a message in one line.
func (m Message) Title() string {
	firing := len(slices.DeleteFunc(slices.Clone(m.Problems), func(p Problem) bool { return p.State != Firing }))
	resolved := len(m.Problems) - firing
	switch {
	case m.Test:
		return "Test of " + m.Alert
	case len(m.Problems) == 1:
		return m.Problems[0].heading()
	case firing == 0:
		return fmt.Sprintf("%s and %d more", m.Problems[0].heading(), resolved-1)
	}

	title := m.Problems[0].heading()
	if firing > 1 {
		title += fmt.Sprintf(" and %d more", firing-1)
	}
	if resolved > 0 {
		title += fmt.Sprintf("; %d resolved", resolved)
	}
	return title
}

func (p Problem) heading() string {
	state := p.Severity
	if p.State == Resolved {
		state = Resolved
	}
	return printable.Line(fmt.Sprintf("[%s] %s", state, p.ID))
}

// brief returns the message without the parts that may be long, or quote a program.
func (m Message) brief() Message {
	m.Problems = slices.Clone(m.Problems)
	for i := range m.Problems {
		p := &m.Problems[i]
		p.Cause, p.Remedy, p.Command, p.Affected = "The receiver has refused the details.", "", "", nil
	}
	return m
}

// worst returns the greatest severity of the problems that are firing, or None.
func (m Message) worst() (worst finding.Severity) {
	for _, p := range m.Problems {
		if p.State == Firing {
			worst = max(worst, finding.ParseSeverity(p.Severity))
		}
	}
	return worst
}

// Text returns the message for people, without its title, in at most limit bytes. It describes the first problems, names as many
// of the others as fit, and counts the rest.
func (m Message) Text(limit int) string {
	footer := fmt.Sprintf("Sent by %s for %s.", m.Sender, m.Alert)
	if m.Test {
		return "This is a test. Messages about problems will arrive in the same way.\n\n" + footer
	}

	const forCount = 80
	var b strings.Builder
	room, brief := limit-len(footer)-forCount, false
	for i, p := range m.Problems {
		part := p.details() + "\n\n"
		if len(m.Problems) > 1 {
			part = p.heading() + "\n" + part
			brief = brief || (i > 0 && b.Len()+len(part) > room*2/3)
		}
		if brief {
			part = p.heading() + "\n"
		}
		if i == 0 && len(part) > room {
			part = strings.ToValidUTF8(part[:room-len("...\n\n")], "") + "...\n\n"
		}

		if b.Len()+len(part) > room {
			fmt.Fprintf(&b, "and %d more; see `peer status`\n", len(m.Problems)-i)
			break
		}
		b.WriteString(part)
	}
	return strings.TrimRight(b.String(), "\n") + "\n\n" + footer
}

// webScheme matches the beginning of a URL that chats, ntfy and mail programs turn into a link, even in plain text.
var webScheme = lazy.Regexp(`(?i)(https?|ftp)://`)

func (p Problem) details() string {
	const clock = "2006-01-02 15:04 MST"
	cause := webScheme().ReplaceAllString(p.Cause, "$1[:]//")
	lines := []string{cause}
	if p.State == Resolved {
		lines = []string{fmt.Sprintf("It began at %s, and lasted %s.", p.Since.Format(clock), p.Ended.Sub(p.Since))}
		if p.Missed {
			lines = append(lines, "It could not be announced in time: "+cause)
		}
		return printable.Lines(strings.Join(lines, "\n"))
	}

	if p.Remedy != "" {
		lines = append(lines, "Fix: "+p.Remedy)
	}
	if len(p.Affected) > 0 {
		lines = append(lines, "Affected: "+finding.List(p.Affected))
	}
	lines = append(lines, fmt.Sprintf("Since %s. See `peer why %s`.", p.Since.Format(clock), p.Object))
	return printable.Lines(strings.Join(lines, "\n"))
}
