package textfile

import (
	"strings"
	"testing"
)

func TestEachEncodingGivesTheSameText(t *testing.T) {
	const want = "a\ufffd😀"
	for _, data := range []string{want, "\ufeff" + want, "\xff\xfea\x00\xfd\xff\x3d\xd8\x00\xde", "\xfe\xff\x00a\xff\xfd\xd8\x3d\xde\x00"} {
		got, err := Decode("f", []byte(data))
		if err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", data, got, err, want)
		}
	}
}

func TestInvalidBytesAreAnErrorWithTheirLine(t *testing.T) {
	for name, c := range map[string]struct{ data, place string }{
		"Windows-1252":          {"a\ngr\xfcn", "f:2:"},
		"late in a long file":   {strings.Repeat("é\n", 9000) + "\xfc", "f:9001:"},
		"after a mark":          {"\ufeffa\n\xfc", "f:2:"},
		"a cut character":       {"a\n\xc3", "f:2:"},
		"half a surrogate pair": {"\xff\xfe\n\x00\x3d\xd8a\x00", "f:2:"},
		"an odd byte":           {"\xfe\xff\x00\n\x00", "f:2:"},
		"UTF-16 without a mark": {"a\x00b\x00", "f:1:"},
		"UTF-32":                {"\xff\xfe\x00\x00a\x00\x00\x00", "f:1:"},
	} {
		got, err := Decode("f", []byte(c.data))
		if err == nil || !strings.HasPrefix(err.Error(), c.place+" the line is not UTF-8") {
			t.Errorf("%s: got %.20q, %v; want an error at %s", name, got, err, c.place)
		}
	}
}
