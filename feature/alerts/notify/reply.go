package notify

import (
	"fmt"
	"net/textproto"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// maxReply is the most bytes of a mail server's text in a reason.
const maxReply = 160

var (
	// enhancedCode matches a status of RFC 3463, such as 5.7.1.
	enhancedCode = lazy.Regexp(`^[245]\.\d{1,3}\.\d{1,3}$`)
	// plainWord matches a word of a sentence or an acronym, with its punctuation.
	plainWord = lazy.Regexp(`^\(?(?:[A-Za-z][a-z']*|[A-Z]{2,8})(?:-[A-Za-z][a-z]*)?\)?[.,:;!]?$`)
)

// describeReply returns the codes of a mail server's refusal, and the plain words of its text. The rest, such as IDs, times and
// addresses, may change with each attempt, and would make each write a new status. A text that repeats the password is left out.
func describeReply(reply *textproto.Error, password string) string {
	codes, words := fmt.Sprint(reply.Code), strings.Fields(reply.Msg)
	if len(words) > 0 && enhancedCode().MatchString(words[0]) {
		enhanced := words[0]
		codes += " " + enhanced
		words = slices.DeleteFunc(words, func(word string) bool { return word == enhanced }) // each line begins with it
	}

	isRepeated := func(part string) bool { return strings.Contains(strings.ToLower(reply.Msg), strings.ToLower(part)) }
	if slices.ContainsFunc(strings.Fields(password), isRepeated) {
		return codes
	}

	const gap = "…"
	size := 0
	for i, word := range words {
		if plainWord().MatchString(word) {
			size += len(word) + 1
		} else {
			words[i] = gap
		}
		if size > maxReply {
			words = append(words[:i], gap)
			break
		}
	}

	text := strings.Trim(strings.Join(slices.Compact(words), " "), gap+" :")
	if text == "" {
		return codes
	}
	return fmt.Sprintf("%s (%s)", codes, text)
}
