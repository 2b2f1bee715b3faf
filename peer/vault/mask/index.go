package mask

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"html"
	"math/bits"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// gram is the number of bytes by which a needle is looked up.
	gram = minValue
	// wordyPiece is the length from which a piece is masked although it might be a word or a number.
	wordyPiece = 16
	// surePiece is the length from which each piece of any needle is found.
	surePiece = 32
	// longNeedle is the length from which a needle is a key or a file, of which only pieces of surePiece bytes must be found.
	longNeedle = 256
)

// needle is one line of one encoding of a credential.
type needle struct {
	text string
	// whole is the length of a piece that counts as the whole needle. The end of an encoding may depend on the text after it.
	whole int
}

// spot is a position in a needle.
type spot struct{ needle, offset int32 }

// index finds the pieces of many needles in one pass over a text. It doesn't change after [newIndex].
type index struct {
	needles []needle
	spots   map[uint64][]spot // by the gram that begins there
	// filter has a bit for the hash of each key of spots, and so spares most bytes of a text the map. The hash is shifted to fit.
	filter []uint64
	shift  int
}

// pemLabel matches the standard lines around a key or a certificate, also with the spaces of a URL. They are no secret, and errors
// about TLS have the same words.
var pemLabel = regexp.MustCompile(`-----(?:BEGIN|END)(?:(?: |\+|%20)` +
	`(?:RSA|DSA|EC|DH|OPENSSH|PGP|ENCRYPTED|TRUSTED|PRIVATE|PUBLIC|KEY|BLOCK|CERTIFICATE|REQUEST|PARAMETERS))+-----`)

func newIndex(credentials []string) *index {
	x := &index{spots: map[uint64][]spot{}}
	for _, value := range credentials {
		for _, form := range encodings(value) {
			for line := range strings.Lines(pemLabel.ReplaceAllString(form, "\n")) {
				x.add(strings.TrimSpace(line), form != value)
			}
		}
	}

	size := bits.Len(uint(len(x.spots))) + 8 // so that fewer than one byte in 256 passes by chance
	x.filter, x.shift = make([]uint64, 1<<(size-6)), 64-size
	for g := range x.spots {
		h := x.hash(g)
		x.filter[h/64] |= 1 << (h % 64)
	}
	return x
}

// encodings returns the forms in which programs usually print a value.
func encodings(value string) []string {
	inJSON, _ := json.Marshal(value) // every string has one
	quoted, inHex := strconv.Quote(value), hex.EncodeToString([]byte(value))
	forms := []string{
		value, url.QueryEscape(value), url.PathEscape(value), url.User(value).String(), html.EscapeString(value),
		string(inJSON[1 : len(inJSON)-1]), quoted[1 : len(quoted)-1], strings.ReplaceAll(value, "/", `\/`), inHex, strings.ToUpper(inHex),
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

// add enters a needle. It enters only some grams of a long or encoded one, so a short piece of that may be missed.
func (x *index) add(text string, isEncoded bool) {
	if len(text) < gram {
		return
	}

	n, stride := needle{text: text, whole: len(text)}, 1
	if isEncoded {
		n.whole, stride = len(text)-1, 4
	}
	if len(text) >= longNeedle {
		stride = surePiece - gram + 1
	}

	id := int32(len(x.needles))
	x.needles = append(x.needles, n)
	for offset := 0; offset+gram <= len(text); offset += stride {
		g := gramAt(text, offset)
		list := x.spots[g]
		if len(list) < 4 || list[len(list)-4].needle != id { // a needle that repeats itself must not slow the search
			x.spots[g] = append(list, spot{id, int32(offset)})
		}
	}
}

func gramAt(text string, i int) uint64 {
	b := text[i : i+gram]
	return uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 |
		uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
}

func (x *index) hash(g uint64) uint64 { return (g * 0x9e3779b97f4a7c15) >> (x.shift & 63) }

// span is a range of bytes in a text.
type span struct{ from, to int }

// find returns the pieces of needles in a text. They may overlap.
func (x *index) find(text string) (found []span) {
	for i := 0; i+gram <= len(text); i++ {
		g := gramAt(text, i)
		if h := x.hash(g); x.filter[h/64]&(1<<(h%64)) == 0 {
			continue
		}

		end := i
		for _, at := range x.spots[g] {
			n := x.needles[at.needle]
			s := common(text, i, n.text, int(at.offset))
			if s.to-s.from >= min(n.whole, wordyPiece) || isMixed(text[s.from:s.to]) {
				found = append(found, s)
				end = max(end, s.to)
			}
		}
		i = max(i, end-2*surePiece) // a piece that begins earlier and ends later has further grams
	}
	return found
}

// common returns the range around the position i in which a text equals a needle around its offset.
func common(text string, i int, needle string, offset int) span {
	s, shift := span{i, i}, offset-i
	for s.from > 0 && s.from+shift > 0 && text[s.from-1] == needle[s.from-1+shift] {
		s.from--
	}
	for s.to < len(text) && s.to+shift < len(needle) && text[s.to] == needle[s.to+shift] {
		s.to++
	}
	return s
}

// isMixed reports whether a piece changes between digits, lower and upper case so often that ordinary text is unlikely to have it.
func isMixed(piece string) bool {
	changes, last := 0, byte(0)
	for _, c := range []byte(piece) {
		class := last
		switch {
		case '0' <= c && c <= '9':
			class = '0'
		case 'a' <= c && c <= 'z':
			class = 'a'
		case 'A' <= c && c <= 'Z':
			class = 'A'
		}
		if last != 0 && class != last {
			changes++
		}
		last = class
	}
	return changes >= 3
}

// atStart returns the longest beginning of a text with which a needle ends. [index.find] finds longer ones than it does.
func (x *index) atStart(text string) (s span) {
	for _, n := range x.needles {
		for length := s.to + 1; length <= min(len(text), surePiece); length++ {
			if strings.HasSuffix(n.text, text[:length]) {
				s.to = length
			}
		}
	}
	return s
}

// atEnd is like [index.atStart], for the end of a text with which a needle begins.
func (x *index) atEnd(text string) span {
	longest := 0
	for _, n := range x.needles {
		for length := longest + 1; length <= min(len(text), surePiece); length++ {
			if strings.HasPrefix(n.text, text[len(text)-length:]) {
				longest = length
			}
		}
	}
	return span{len(text) - longest, len(text)}
}
