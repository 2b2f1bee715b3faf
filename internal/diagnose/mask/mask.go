package mask

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Text replaces each masked part of an output, whatever its length.
const Text = "***"

const (
	// pieceLength is the length of the shortest piece of a value that is recognized, in bytes.
	pieceLength = 6
	// minValue is the length of the shortest value that can be masked. A shorter one also occurs in ordinary text,
	// where a reader would guess it from the words around the mask.
	minValue = 8
	// maxTotal bounds the size of a mask's values, because each use of the mask encodes and scans them.
	maxTotal = 256 << 10
	// longLine is the length from which a line of a container's log may have been cut.
	longLine = 1024
)

// Mask hides a set of values. The zero Mask hides none.
type Mask struct{ values []string }

// New returns a mask for values. It returns false if a value is too short, or if the values are too large.
func New(values ...string) (Mask, bool) {
	total := 0
	for _, value := range values {
		if tooShort(value) {
			return Mask{}, false
		}
		total += len(value)
	}
	return Mask{values}, total <= maxTotal
}

func tooShort(value string) bool {
	length := len(fold(strings.TrimSpace(value)))
	return length > 0 && length < minValue
}

// Tail masks the end of an output. cut says that the beginning is missing, so that the text may begin inside a value.
func (m Mask) Tail(text string, cut bool) string {
	o := newOutput(text)
	if cut {
		o.hide(0, pieceLength-1)
	}
	return m.apply(o)
}

// Lines masks lines of a container's log. A value that spans lines joins them.
func (m Mask) Lines(lines []string) []string {
	if len(lines) == 0 {
		return nil
	}

	o, start := newOutput(strings.Join(lines, "\n")), 0
	for _, line := range lines {
		end := start + len(fold(line))
		if len(line) >= longLine {
			o.hide(start, start+pieceLength-1)
			o.hide(end-pieceLength+1, end)
		}
		start = end
	}
	return strings.Split(m.apply(o), "\n")
}

// pemLabel matches the standard lines around a key or a certificate, also with the spaces of a URL. They are no secret, and errors
// about TLS have the same words.
var pemLabel = regexp.MustCompile(`-----(?:BEGIN|END)(?:(?: |\+|%20)` +
	`(?:RSA|DSA|EC|DH|OPENSSH|PGP|ENCRYPTED|TRUSTED|PRIVATE|PUBLIC|KEY|BLOCK|CERTIFICATE|REQUEST|PARAMETERS))+-----`)

func (m Mask) apply(o *output) string {
	for _, value := range m.values {
		for _, form := range encodings(value) {
			// The dashes stay, so that a short text between two labels still has pieces.
			o.findPieces(fold(pemLabel.ReplaceAllString(form, "----------")))
		}
		for _, line := range shortLines(value) {
			o.hideAll(line)
		}
	}
	return o.String()
}

// encodings returns the forms in which programs usually print a value.
func encodings(value string) []string {
	inJSON, _ := json.Marshal(value) // every string has one
	quoted := strconv.Quote(value)
	forms := []string{
		value, url.QueryEscape(value), url.PathEscape(value), url.User(value).String(), html.EscapeString(value),
		string(inJSON[1 : len(inJSON)-1]), quoted[1 : len(quoted)-1], hex.EncodeToString([]byte(value)),
	}

	// Inside a longer text, such as "user:password", the base64 of a value depends on its offset.
	for offset, foreign := range []int{0, 2, 3} { // so many characters depend on the text before the value
		shifted := append(make([]byte, offset), value...)
		for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			forms = append(forms, encoding.EncodeToString(shifted)[foreign:])
		}
	}

	slices.Sort(forms)
	return slices.Compact(forms)
}

// shortLines returns the folded lines of a value that are shorter than a piece. A logger may put a prefix before each.
func shortLines(value string) (lines [][]byte) {
	meaningful := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	for line := range strings.Lines(value) {
		folded := fold(strings.TrimSpace(line))
		if len(folded) < pieceLength && bytes.ContainsFunc(folded, meaningful) {
			lines = append(lines, folded)
		}
	}

	slices.SortFunc(lines, bytes.Compare)
	return slices.CompactFunc(lines, bytes.Equal)
}
