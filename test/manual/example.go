package manual

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Example is the tested code of a page: that of its first section, and of each section that has the line "<!-- tested -->".
//
//   - A block that begins with a comment such as "# web.yaml" becomes that file.
//   - A block in sh runs. Each command must succeed, unless its comment names an "exit code N".
//   - A block in text after it shows lines of its output. Runs of spaces are equal, and "…" matches anything.
type Example struct {
	// Script is for bash.
	Script string

	shown []string // the output that the page shows, for each block that runs
}

// endOfBlock separates the outputs of the script's blocks.
const endOfBlock = "--- end of block ---"

var exitCode = regexp.MustCompile(`(?m)^(\S.*?)[ \t]+# .*exit code (\d+).*$`)

// ExampleOf returns the example of a page. It fails if the page does not begin with commands, or shows no output.
func ExampleOf(page string) (Example, error) {
	e := Example{Script: "set -e -o pipefail\ntrap 'echo \"failed: $BASH_COMMAND\" >&2' ERR\n"}
	for i, section := range strings.Split(page, "\n## ") {
		if i <= 1 || strings.Contains(section, "\n<!-- tested -->\n") {
			e.add(Blocks(section))
		}
		if i == 1 && len(e.shown) == 0 {
			return Example{}, errors.New("the first section has no block in sh")
		}
	}

	if strings.Join(e.shown, "") == "" {
		return Example{}, errors.New("the example shows no output")
	}
	return e, nil
}

func (e *Example) add(blocks []Block) {
	for _, b := range blocks {
		switch {
		case b.File() != "":
			e.Script += fmt.Sprintf("mkdir -p %s\ncat >%s <<'END_OF_FILE'\n%sEND_OF_FILE\n", path.Dir(b.File()), b.File(), b.Text)
		case b.Language == "sh":
			e.Script += exitCode.ReplaceAllString(b.Text, "code=0; $1 || code=$$?; test $$code = $2")
			e.Script += "echo '" + endOfBlock + "'\n"
			e.shown = append(e.shown, "")
		case b.Language == "text" && len(e.shown) > 0:
			e.shown[len(e.shown)-1] += b.Text
		}
	}
}

// Check compares all that the script has printed with the output that the page shows.
func (e Example) Check(printed string) error {
	outputs := strings.Split(printed, endOfBlock)
	if len(outputs) != len(e.shown)+1 {
		return fmt.Errorf("the script has ended in block %d of %d", len(outputs), len(e.shown))
	}

	var faults []error
	for i, shown := range e.shown {
		lines := strings.Split(outputs[i], "\n")
		for want := range strings.Lines(shown) {
			pattern := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(squeeze(want)), "…", ".*"))
			if !slices.ContainsFunc(lines, func(line string) bool { return pattern.MatchString(squeeze(line)) }) {
				faults = append(faults, fmt.Errorf("block %d did not print %q", i+1, squeeze(want)))
			}
		}
	}
	return errors.Join(faults...)
}

func squeeze(line string) string { return strings.Join(strings.Fields(line), " ") }
