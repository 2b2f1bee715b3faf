package lint

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// jargon lists phrases that this project once used in a meaning of its own, with the usual term for each. One
// word has one meaning: add a phrase here when you replace it everywhere.
var jargon = []struct{ phrase, usual string }{
	{`(take|takes|taking|taken|took) (it |them |its |their )?(back|down)`, "undo"},
	{`passed over`, "skip"},
	{`(what|whatever) is wanted`, "desired"},
	{`(people's|one's) own`, "custom"},
	{`under way`, "in progress"},
	{`for good`, "permanently"},
	{`in vain`, "without success"},
	{`anew`, "again"},
	{`(un)?vouch(es|ed|ing)?`, "attest"},
	{`tried again`, "retried"},
	{`(in|out of) reach`, "reachable, or unreachable"},
	{`hand(s|ed|ing)? over`, "pass, or delegate"},
	{`farewell`, "removal proof"},
	{`long pole`, "slowest step"},
	{`stands? behind`, "depend on, or follow"},
}

// camel finds where a word begins within an identifier.
var camel = regexp.MustCompile(`([a-z])([A-Z])`)

// words returns the pattern of a phrase, also where a comment continues on the next line.
func words(phrase string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)\b(` + strings.ReplaceAll(phrase, " ", `[\s/#]+`) + `)\b`)
}

// CheckJargon reports private jargon in texts and identifiers.
func (t *Tree) CheckJargon() (problems []string) {
	var all []string
	for _, j := range jargon {
		all = append(all, j.phrase)
	}
	anyOf := words(strings.Join(all, "|"))
	for _, text := range t.Texts {
		released := path.Base(text.Path) == "gone.txt" // old names can't change
		if !anywhere(text.Path) || released {
			continue
		}
		body := camel.ReplaceAllString(text.Body, "$1 $2")
		for _, at := range anyOf.FindAllStringIndex(body, -1) {
			found := body[at[0]:at[1]]
			for _, j := range jargon {
				if words(j.phrase).MatchString(found) {
					problems = append(problems, fmt.Sprintf("%s:%d: %q: the usual term is: %s", text.Path, 1+strings.Count(body[:at[0]], "\n"), found, j.usual))
				}
			}
		}
	}
	return problems
}
