package text

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestDiffOfAFileShowsTheChangedLines(t *testing.T) {
	got := Style{}.Diff([]*apiv1.FieldDiff{{Path: "spec.files.a", Old: `"a\nb\nc\n"`, New: `"a\nx\ny\nc\n"`}})
	const want = `~ spec.files.a, from line 2:
  - "b"
  + "x"
  + "y"
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
