package finding

import (
	"cmp"
	"regexp"
	"strings"
)

// FirstClause splits a sentence at the end of its first line, or before that at a semicolon outside of brackets and quotes.
func FirstClause(sentence string) (clause, rest string) {
	depth, quoted := 0, false
	for i, r := range sentence {
		switch {
		case r == '\n' || (depth == 0 && !quoted && strings.HasPrefix(sentence[i:], "; ")):
			return sentence[:i], strings.TrimPrefix(sentence[i+1:], " ")
		case r == '"' && !strings.HasSuffix(sentence[:i], `\`):
			quoted = !quoted
		case r == '(' && !quoted:
			depth++
		case r == ')' && !quoted:
			depth = max(depth-1, 0)
		}
	}
	return sentence, ""
}

// Root is the deepest cause of a finding, which may be the finding itself. Package explain sets it.
type Root struct {
	// ID is the same for all findings with this cause. If the cause is a problem of the cluster, it is the ID of that.
	ID string
	// Text describes the cause, as a sentence does. Further lines may quote a program.
	Text string
	// Effect says in a few words what follows for the finding's object. It may be "".
	Effect string
	// Likely says that the cause only fits the symptom. Otherwise the object needs it by its spec, or it is the finding itself.
	Likely bool
}

// maxHeadline is the length from which a headline continues in the detail.
const maxHeadline = 110

// longDigest matches the digest in an image's name, which would fill most of a headline. Its group is the part that tables show.
var longDigest = regexp.MustCompile(`(@sha256:[0-9a-f]{12})[0-9a-f]{52}`)

// Headline returns one short line with the deepest cause of a finding and its effect, and the remaining words about that cause.
func (f Finding) Headline() (line, detail string) {
	text := cmp.Or(f.Root.Text, f.Sentence)
	line, detail = FirstClause(text)
	if len(line) > maxHeadline && f.Layer != Evidence {
		text = longDigest.ReplaceAllString(line, "$1") + text[len(line):]
		line, detail = FirstClause(text)
	}

	isWhole := len(line) <= maxHeadline || f.Layer == Evidence // a quote is not cut
	if !isWhole {
		end, reason := shortened(line)
		line, detail = line[:end]+reason, strings.TrimPrefix(text[end:], " ")
	}

	switch effect := f.Root.Effect; {
	case effect == "":
	case len(line)+len(effect) < maxHeadline && isWhole:
		line += "; " + effect
	default:
		detail = strings.TrimPrefix(detail+"\n"+effect, "\n")
	}
	return line, detail
}

// shortened returns where to break a clause that is too long: after a colon or a comma if one is near the limit, or else after a word.
// Of a chain of errors, it also returns the last one after a space, if the line has room for that.
func shortened(clause string) (end int, reason string) {
	reason = clause[strings.LastIndex(clause, ": ")+1:]
	head := clause[:max(maxHeadline-len(reason)+1, 0)]
	if strings.Count(head, ": ") > 1 && !strings.Contains(reason, `"`) {
		return strings.LastIndex(head, ": ") + 1, reason
	}

	head = clause[:maxHeadline]
	if i := max(strings.LastIndex(head, ": "), strings.LastIndex(head, ", ")); i > maxHeadline*2/3 {
		return i + 1, ""
	}
	if i := strings.LastIndex(head, " "); i > 0 {
		return i, ""
	}
	return len(clause), ""
}
