package finding

import (
	"reflect"
	"strings"
	"testing"
)

func TestAHeadlineIsShortAndLosesNoWords(t *testing.T) {
	long := strings.Repeat("word ", 18) + "end"
	for _, c := range []struct{ text, line, detail string }{
		{"it fails; its last lines:\nboom", "it fails; so what", "its last lines:\nboom"},
		{`it wrote "a; b" (c; d)`, `it wrote "a; b" (c; d); so what`, ""},
		{
			"deployment/db: image localhost/db:1@sha256:" + strings.Repeat("a", 64) + " was not found; load it",
			"deployment/db: image localhost/db:1@sha256:aaaaaaaaaaaa was not found; so what", "load it",
		},
		{long + ": " + long + "; more", long + ":", long + "; more\nso what"},
		{"pod/a: its probe fails: " + long + ": refused", "pod/a: its probe fails: refused", long + ": refused\nso what"},
	} {
		line, detail := Finding{Root: Root{Text: c.text, Effect: "so what"}}.Headline()
		if line != c.line || detail != c.detail {
			t.Errorf("%q gives %q and %q", c.text, line, detail)
		}
	}
}

func TestTypedFieldsSurviveTheAPI(t *testing.T) {
	for _, layer := range []Layer{Harm, Cause, Evidence, Fact} {
		sent := Finding{Layer: layer, Symptom: Slow, Explains: Refused | Failing, Details: Details{Advice: true, Names: []string{"a", "b"}}}
		got := Finding{Figures: sent.EncodeFigures()}
		got.DecodeFigures()

		got.Figures = nil
		if !reflect.DeepEqual(got, sent) {
			t.Errorf("got %+v, want %+v", got, sent)
		}
	}
}
