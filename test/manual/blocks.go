package manual

import (
	"regexp"
	"strings"
)

// Block is a block of code.
type Block struct {
	Language string // empty for indented code
	Text     string
}

var (
	fenced   = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	indented = regexp.MustCompile(`(?m)^\n((?: {4}.*\n)+)`)
)

// Blocks returns the fenced blocks of a page in their order, and then the indented ones.
func Blocks(page string) (blocks []Block) {
	for _, m := range fenced.FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, Block{Language: m[1], Text: m[2]})
	}
	for _, m := range indented.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		blocks = append(blocks, Block{Text: m[1]})
	}
	return blocks
}

// Prose returns a page without its blocks of code.
func Prose(page string) string {
	return indented.ReplaceAllString(fenced.ReplaceAllString(page, ""), "")
}

var fileComment = regexp.MustCompile(`^# ([\w./-]*\.\w+)$`)

// File returns the name in a first line such as "# web.yaml", or "".
func (b Block) File() string {
	first, _, _ := strings.Cut(b.Text, "\n")
	if m := fileComment.FindStringSubmatch(first); m != nil {
		return m[1]
	}
	return ""
}
