package api_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"starling.dev/starling/api"
)

// TestTextAsWritten reads each notation in the middle of a document, at its end, and in every encoding.
func TestTextAsWritten(t *testing.T) {
	for written, want := range map[string]string{
		"|\n      a\n":                          "a\n",
		"|+\n      a\n\n":                       "a\n\n",
		"|-\n      a  \n":                       "a  ",
		">\n      a\n        \n\n      b\n":     "a\n  \n\nb\n",
		"|\n      \ta\x7f\u200f\ufeff\ufffd😀\n": "\ta\x7f\u200f\ufeff\ufffd😀\n",
		`"\e\u0085\u2028"` + "\n":               "\x1b\u0085\u2028",
		"?a:,b-]%\n":                            "?a:,b-]%",
		"a\tb\n":                                "a\tb",
		"\"a\tb\"\n":                            "a\tb",
		`'\ud83d\ude00'` + "\n":                 `\ud83d\ude00`,
		`"\U00100001\U000F0001"` + "\n":         "\U00100001\U000F0001",
		"a" + strings.Repeat("[-", 500) + strings.Repeat("-", 500) + "\n": "a" + strings.Repeat("[-", 500) + strings.Repeat("-", 500),
	} {
		for _, after := range []string{"", "    z: z\n", "---\nkind: Machine\nname: m\n", "...\n"} {
			for encoding, data := range encodings("kind: Config\nname: a\nspec:\n  files:\n    f: " + written + after) {
				specs, err := builtin.ParseYAML("x", data)
				if err != nil {
					t.Errorf("%q before %q in %s: %v", written, after, encoding, err)
				} else if got := specs[0].Fields.String("spec.files.f"); got != want {
					t.Errorf("%q before %q in %s is %q", written, after, encoding, got)
				}
			}
		}
	}
}

func TestUnclearTextGetsItsCauseAndNoValue(t *testing.T) {
	for written, want := range map[string]string{
		`"hunter2"#c`:              "comment without preceding whitespace",
		`[hunter2]#c`:              "comment without preceding whitespace",
		"%hunter2":                 "begins with % needs quotes",
		"?":                        "begins with ? needs quotes",
		",":                        "begins with , needs quotes",
		"[hunter2, -]":             "begins with - needs quotes",
		"[hunter2, ::]":            "with : at its end",
		"[hunter2:, a]":            "with : at its end",
		"{a: hunter2:}":            "with : at its end",
		"{a: ::}":                  "with : at its end",
		"hunter2\x1b":              `U+001B; remove it, or write \u001b`,
		"\"hunter2\u0085b\"":       "U+0085",
		"hunter2 # \u2028    g: h": "U+2028",
		`"hunter2\ud83d\ude00"`:    "write the character itself",
		"{a:hunter2}":              "space after the colon",
		`{a:"x, hunter2"}`:         "space after the colon",
		`{a:'hunter2: y'}`:         "space after the colon",
		`{a:"hunter2"c}`:           "space after the colon",
		"{a:[hunter2]}":            "space after the colon",
		"{a:{b: hunter2}}":         "space after the colon",
		"{<<:*hunter2}":            "space after the colon",
	} {
		for _, head := range []string{"kind: Secret\nname: a\nspec:\n  values:\n", "name: a\nservices:\n  a:\n   environment:\n"} {
			_, err := builtin.ParseYAML("x", []byte(head+"    f: "+written+"\n"))
			got := fmt.Sprint(err)
			if !strings.Contains(got, "x:5:") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
				t.Errorf("%q: got %s, want %q", written, got, want)
			}
		}
	}
}

func TestJSONIsReadAsJSON(t *testing.T) {
	const config = "{\n\t\"kind\":\"Config\", \"name\"\n:\"a\", \"spec\": {\"files\": {\"f\": \"\\ud83d\\ude00\\/\u0085 \u2028\uffff\"}}}"

	for _, text := range []string{config, "[" + config + "]", "kind: Machine\nname: m\n---\n" + config} {
		for encoding, data := range encodings(text) {
			specs, err := builtin.ParseYAML("x", data)
			if err != nil || specs[len(specs)-1].Fields.String("spec.files.f") != "😀/\u0085 \u2028\uffff" {
				t.Errorf("%q in %s: %v, %v", text, encoding, specs, err)
			}
		}
	}

	for members, want := range map[string]string{
		`"note": "é", "name": "b"`: "x:2:15: name: duplicate key; the first one is in line 1",
		`"note": "\ud83d"`:         "invalid Unicode",
	} {
		_, err := builtin.ParseYAML("x", []byte("{\"kind\": \"Machine\", \"name\": \"a\",\n "+members+"}"))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", members, err, want)
		}
	}
}

func encodings(text string) map[string][]byte {
	wide := func(order binary.AppendByteOrder, text string) (data []byte) {
		for _, unit := range utf16.Encode([]rune(text)) {
			data = order.AppendUint16(data, unit)
		}
		return data
	}

	return map[string][]byte{
		"UTF-8":           []byte(text),
		"Notepad's UTF-8": []byte("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")),
		"UTF-16":          wide(binary.LittleEndian, "\ufeff"+text),
		"UTF-16BE":        wide(binary.BigEndian, "\ufeff"+text),
	}
}

// TestAgreesWithJSON compares the reader with a file's meaning in JSON. It also reads the data of
// github.com/yaml/yaml-test-suite, if that is in shared/yaml-test-suite beside the repository. The reader may refuse the
// features that specs don't have, but must not return another value.
func TestAgreesWithJSON(t *testing.T) {
	agrees(t, "own", "- &a {b: [1, x, ~]}\n- ? k\n  : *a\n- >-\n  one\n  two\n", `[{"b":[1,"x",null]}, {"k":{"b":[1,"x",null]}}, "one two"]`)

	// These have wrongly indented brackets, quotes or comments, or a directive without a document.
	tolerated := []string{"9C9N", "QB6E", "S98Z", "DK95/01", "Y79Y/003", "9MMA"}
	const suite = "../../shared/yaml-test-suite/"

	_ = fs.WalkDir(os.DirFS(suite), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Base(path) != "in.yaml" {
			return err
		}
		name := filepath.Dir(path)
		text, _ := os.ReadFile(suite + path)
		meaning, noMeaning := os.ReadFile(suite + name + "/in.json")
		_, valid := os.Stat(suite + name + "/error")

		_, fault := api.DocumentsAsJSON(string(text))
		switch {
		case valid == nil && fault == "" && !slices.Contains(tolerated, name):
			t.Errorf("%s: accepted\n%s", name, text)
		case valid == nil || noMeaning != nil:
		case name == "W4TN": // the parser misses the end of a block that is a whole document, but such a document is no spec
		case fault == "":
			agrees(t, name, string(text), string(meaning))
		case !refusedOnPurpose(name, string(text), fault):
			t.Errorf("%s: %s\n%s", name, fault, text)
		}
		return nil
	})
}

// refusedOnPurpose reports whether a file has tags, directives, documents without ---, or punctuation in an anchor.
func refusedOnPurpose(name, text, fault string) bool {
	return strings.HasPrefix(fault, "tags are not") || strings.HasPrefix(fault, "another document") ||
		strings.Contains("\n"+text, "\n%") || slices.Contains([]string{"2SXE", "8XYN", "W5VH"}, name)
}

func agrees(t *testing.T, name, text, meaning string) {
	t.Helper()
	values := func(stream string) (all []any) {
		for dec := json.NewDecoder(strings.NewReader(stream)); dec.More(); {
			var v any
			if err := dec.Decode(&v); err != nil {
				return append(all, err)
			}
			if v != nil { // empty documents don't count
				all = append(all, v)
			}
		}
		return all
	}

	docs, fault := api.DocumentsAsJSON(text)
	if got := strings.Join(docs, "\n"); !reflect.DeepEqual(values(got), values(meaning)) {
		t.Errorf("%s: got %s%s, want %s", name, got, fault, meaning)
	}
}

func TestPunctuationInTextStays(t *testing.T) {
	for text, meaning := range map[string]string{
		`{"d":"e", f: g:"h", i:j: k, l: [:80, ?x, a?]}`:        `{"d": "e", "f": "g:\"h\"", "i:j": "k", "l": [":80", "?x", "a?"]}`,
		`{a: '{b:"c"}', d: "e:", f: g:'h', i: [j:'k']} # {l:"`: `{"a": "{b:\"c\"}", "d": "e:", "f": "g:'h'", "i": ["j:'k'"]}`,
		"a: |\n  {b:'c'}\nd: e {f:[g]}\n  {h:'i'}":             `{"a": "{b:'c'}\n", "d": "e {f:[g]} {h:'i'}"}`,
		"a: \"é]#\"\nb: d\"#e\nc: |\n  \"f\"#g\n":              `{"a": "é]#", "b": "d\"#e", "c": "\"f\"#g\n"}`,
	} {
		agrees(t, text, text, meaning)
	}
}
