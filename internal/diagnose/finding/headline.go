package finding

import "strings"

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
