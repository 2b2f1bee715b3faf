package api

import (
	"regexp"
	"strings"
)

// commandWord matches a word of a command line, which may be in quotes.
var commandWord = regexp.MustCompile(`^(?:"([^"]*)"|'([^']*)'|([^\s"']+))(?:\s+|$)`)

// asList returns the list that a person means who has written a string in its place. A command line is split into words.
func asList(f *Field, raw string) string {
	name := f.Path[strings.LastIndex(f.Path, ".")+1:]
	if name != "command" && name != "args" && name != "exec" {
		return "[" + raw + "]"
	}

	line, _ := readString(raw)
	words, ok := splitWords(line)
	switch {
	case name != "args" && (!ok || strings.ContainsAny(line, "|&;<>$`*\\\n")):
		return `["sh", "-c", ` + raw + "]"
	case !ok:
		return "each argument as an item of the list"
	}
	return "[" + strings.Join(words, ", ") + "]"
}

// splitWords returns the words of a command line, each in quotes. It reports false if a quote does not enclose a whole word.
func splitWords(line string) (words []string, ok bool) {
	for line = strings.TrimSpace(line); line != ""; {
		m := commandWord.FindStringSubmatch(line)
		if m == nil {
			return nil, false
		}
		words, line = append(words, Str(m[1]+m[2]+m[3])), line[len(m[0]):]
	}
	return words, true
}
