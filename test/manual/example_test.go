package manual

import (
	"os/exec"
	"strings"
	"testing"
)

func TestWrongExamplesFail(t *testing.T) {
	good := strings.ReplaceAll(`# Page

## First

~~~yaml
# a/b.yaml
greeting:   hello $there
~~~

~~~sh
cat a/b.yaml
grep -q goodbye a/b.yaml    # exit code 1
~~~

~~~text
greeting: … $there
~~~

## Second

~~~sh
false
~~~
`, "~", "`")

	if err := run(t, good); err != nil {
		t.Fatal(err)
	}
	for from, to := range map[string]string{
		"hello $there": "hello",
		"exit code 1":  "exit code 2",
		"goodbye":      "hello",
		"cat a/b.yaml": "false | cat a/b.yaml",
		"## Second\n":  "## Second\n<!-- tested -->\n",
		"## First\n":   "## Preface\n\n## First\n<!-- tested -->\n",
		"```text":      "```",
	} {
		if run(t, strings.Replace(good, from, to, 1)) == nil {
			t.Errorf("the page passes with %q in place of %q", to, from)
		}
	}
}

func run(t *testing.T, page string) error {
	e, err := ExampleOf(page)
	if err != nil {
		return err
	}

	bash := exec.CommandContext(t.Context(), "bash", "-c", e.Script)
	bash.Dir = t.TempDir()
	printed, _ := bash.CombinedOutput() // Check notices an early end
	return e.Check(string(printed))
}
