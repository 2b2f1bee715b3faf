package lint

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// ban is a pattern that must not occur in certain files.
type ban struct {
	pattern *regexp.Regexp
	in      func(path string) bool
	why     string
}

// Debian's package of Docker has the name of its registry.
func outsidePackageList(p string) bool { return outsideOCI(p) && p != "scripts/vm/make-base" }

func anywhere(p string) bool { return !strings.HasPrefix(p, "test/lint/") }
func outsideOCI(p string) bool {
	return anywhere(p) && !strings.HasPrefix(p, "feature/containers/") // which expands short image names
}
func inTests(p string) bool { return anywhere(p) && strings.HasSuffix(p, "_test.go") }

var bans = []ban{
	{regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME)\b`), anywhere, "finish it, or file an issue"},
	{regexp.MustCompile(`\btime\.Sleep\(`), inTests, "wait for what is to happen, or use testing/synctest"},
	{regexp.MustCompile(`(^|[\s"'` + "`" + `=(:])/(work|home|Users)/\w`), anywhere, "no path of somebody's own machine"},
	{regexp.MustCompile(`\bdocker\.io\b([^/]|$)`), outsidePackageList, "nothing here needs a registry"},
	{regexp.MustCompile(`\b(docker\.io/|quay\.io|ghcr\.io|gcr\.io|registry\.k8s\.io|proxy\.golang\.org|npmjs\.org)`),
		outsideOCI, "nothing here needs a registry"},
}

// CheckText reports text that no file may contain.
func (t *Tree) CheckText() (problems []string) {
	for _, text := range t.Texts {
		for _, b := range bans {
			if !b.in(text.Path) || !b.pattern.MatchString(text.Body) {
				continue
			}
			for i, line := range strings.Split(text.Body, "\n") {
				if found := b.pattern.FindString(line); found != "" {
					problems = append(problems, fmt.Sprintf("%s:%d: %q: %s", text.Path, i+1, found, b.why))
				}
			}
		}
	}
	return problems
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	mention = regexp.MustCompile(`\bdocs/adr/\d{4}|\b(docs/[\w/-]+|CHANGELOG)\.md(#[\w-]+)?`)
	heading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	fenced  = regexp.MustCompile("(?ms)^```.*?^```")
	unheard = regexp.MustCompile(`[^\p{L}\p{N}\- _]`)
)

// CheckLinks reports broken links in the documents, and missing pages that a message, a comment or a script names.
func (t *Tree) CheckLinks() (problems []string) {
	bodies := map[string]string{}
	for _, text := range t.Texts {
		if path.Ext(text.Path) == ".md" {
			bodies[text.Path] = fenced.ReplaceAllString(text.Body, "")
		}
	}
	for _, text := range t.Texts {
		for _, m := range link.FindAllStringSubmatch(bodies[text.Path], -1) {
			if why := t.broken(bodies, text.Path, m[1]); why != "" {
				problems = append(problems, fmt.Sprintf("%s: link to %s: %s", text.Path, m[1], why))
			}
		}
		if anywhere(text.Path) && !strings.HasPrefix(text.Path, "test/compat/testdata/") {
			problems = append(problems, t.brokenMentions(bodies, text)...)
		}
	}
	return problems
}

// brokenMentions checks the paths of pages in any text. The number of an ADR is enough.
func (t *Tree) brokenMentions(bodies map[string]string, text Text) (problems []string) {
	for _, to := range mention.FindAllString(text.Body, -1) {
		isADR := slices.ContainsFunc(t.Texts, func(page Text) bool { return strings.HasPrefix(page.Path, to+"-") })
		isLink := strings.Contains(bodies[text.Path], "]("+to+")")
		if why := t.broken(bodies, "", to); why != "" && !isADR && !isLink {
			problems = append(problems, fmt.Sprintf("%s: mention of %s: %s", text.Path, to, why))
		}
	}
	return problems
}

func (t *Tree) broken(bodies map[string]string, from, to string) (why string) {
	u, err := url.Parse(to)
	switch {
	case err != nil:
		return err.Error()
	case u.Scheme != "":
		return "" // an external page
	}
	target := from
	if u.Path != "" {
		target = path.Join(path.Dir(from), u.Path)
	}
	if !t.names[target] {
		return "there is no " + target
	}
	if u.Fragment != "" && !anchors(bodies[target])[u.Fragment] {
		return "no such heading in " + target
	}
	return ""
}

// anchors returns the anchors of a document's headings.
func anchors(body string) map[string]bool {
	all := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(body, -1) {
		name := unheard.ReplaceAllString(strings.ToLower(m[1]), "")
		all[strings.ReplaceAll(name, " ", "-")] = true
	}
	return all
}
