package secretname

import (
	"testing"

	"pgregory.net/rapid"
)

// A pattern that is skipped for want of a cue would leak its credential.
func TestNoMatchLacksItsCue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for _, f := range forms {
			pattern := f.pattern().String()
			if text := rapid.StringMatching(pattern).Draw(t, "text"); !containsAny(text, f.cues) {
				t.Errorf("%q matches %s, and has none of %q", text, pattern, f.cues)
			}
		}

		for _, pattern := range []string{certainName().String(), likelyName().String()} {
			if name := rapid.StringMatching(pattern).Draw(t, "name"); !hasStem(name) {
				t.Errorf("%q matches %s, and has none of %q", name, pattern, stems)
			}
		}
	})
}
