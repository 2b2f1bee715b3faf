package envfile

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/sirupsen/logrus"
	"pgregory.net/rapid"
)

func read(dir, content string) (*Reader, error) {
	path := filepath.Join(dir, ".env")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		return nil, err
	}

	r := &Reader{Open: openFile, Values: map[string]string{}}
	return r, r.Read(path, ".env")
}

func TestMeansWhatItMeansToCompose(t *testing.T) {
	logrus.SetOutput(io.Discard)
	dir := t.TempDir()
	pieces := []string{"\nA=", "\nB = ", "\nexport C: ", "\nA\n", "\r\n", "x", " ", "#", `"`, "'", `\`, "$", "$A", "${B}", "${C:-$A}", "é"}

	rapid.Check(t, func(t *rapid.T) {
		content := "A=" + strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, 12).Draw(t, "pieces"), "") + "\n"
		want := map[string]string{}
		refused := dotenv.ParseWithFormat(strings.NewReader(content), "", want, func(name string) (string, bool) {
			value, ok := want[name]
			return value, ok
		}, "")

		got, err := read(dir, content)
		if (err == nil) != (refused == nil) || (err == nil && !maps.Equal(got.Values, want)) {
			t.Fatalf("%q: got %q, %v; want %q, %v", content, got.Values, err, want, refused)
		}
	})
}

func TestSaysWhereAndQuotesNoValue(t *testing.T) {
	for line, want := range map[string]string{
		"A=pa$hunter2":        "value of A is lost",
		`A="pa${hunter2}"`:    "value of A is lost",
		"A= # hunter2":        "is part of the value of A",
		"A=pa\t# hunter2":     "is part of the value of A",
		"A='pa'hunter2":       "follows its closing quote",
		`A="hunter2`:          "not closed",
		"A=hunter2${":         "begins no variable",
		"A=${hunter2?}":       "requires a variable",
		"hunter2!":            "NAME=VALUE",
		"A=gr\xfc\xdfhunter2": "save the file as UTF-8",

		"A=" + strings.Repeat("${hunter2:-", 300): "more than 256 variables",
	} {
		r, err := read(t.TempDir(), "# first\nB='\n'\n"+line+"\n")
		said := strings.Join(r.Warnings, "\n")
		if err != nil {
			said = err.Error()
		}

		if !strings.HasPrefix(said, ".env:4: ") || !strings.Contains(said, want) || strings.Contains(said, "hunter2") {
			t.Errorf("%.30q: %s", line, said)
		}
	}
}

func TestIntendedValuesGetNoWarning(t *testing.T) {
	for content, want := range map[string]string{
		"A='pa$word' # c":                        "pa$word",
		"# c\rA=1\r":                             "1",
		"A=#fff # c":                             "#fff",
		"A='' # c":                               "",
		"A=pa$$word":                             "pa$word",
		"B=1\nA=${B:-$C}${D:-2}":                 "12",
		"\ufeffA=grüße\r\n":                      "grüße",
		"\xff\xfeA\x00=\x00\xfc\x00\r\x00\n\x00": "ü",
	} {
		r, err := read(t.TempDir(), content)
		if err != nil || r.Values["A"] != want || len(r.Warnings) > 0 {
			t.Errorf("%q: got %q, %q, %v", content, r.Values, r.Warnings, err)
		}
	}
}

func TestLimits(t *testing.T) {
	for want, content := range map[string]string{
		"more than 16 MiB": "A=x\n" + strings.Repeat("A=$A$A\n", 60),
		"limit of 1 MiB":   strings.Repeat("#", MaxSize+1),
	} {
		if _, err := read(t.TempDir(), content); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestOnlyCommentsMayHaveAnotherEncoding(t *testing.T) {
	dir := t.TempDir()
	for _, content := range []string{"# gr\xfcn\nA=1", "A=1 # gr\xfcn\r\n", "A='1' # gr\xfcn", "\ufeffA=1\n #\xfc"} {
		r, err := read(dir, content)
		if err != nil || r.Values["A"] != "1" {
			t.Errorf("%q: got %q, %v", content, r.Values, err)
		}
	}

	for _, line := range []string{"\xfc=1", "A=1#\xfc", "A= #\xfc", "A='1 #\xfc'", "A=\"\n#\xfc\""} {
		_, err := read(dir, "#\xfc\n"+line)
		if err == nil || !strings.Contains(err.Error(), ".env:2: the line is not UTF-8") {
			t.Errorf("%q: %v", line, err)
		}
	}

	r, _ := read(dir, "#\xfc\nA=1\nB=1 #\xfc")
	err := r.ReadRaw(filepath.Join(dir, ".env"), "raw")
	if err == nil || !strings.Contains(err.Error(), "raw:3: the line is not UTF-8") {
		t.Errorf("a raw file gets %v", err)
	}
}
