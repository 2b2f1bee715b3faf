package mask

import (
	"bytes"
	"strings"
)

type piece [pieceLength]byte

// output is a text that is being masked. All values are looked for in the original text, so they may overlap.
type output struct {
	text   string
	folded []byte // see [fold]; positions count its bytes
	hidden []bool // by position
	// secret has a key for each piece of folded. It is true if a value has that piece too.
	secret map[piece]bool
}

func newOutput(text string) *output {
	o := &output{text: text, folded: fold(text), secret: map[piece]bool{}}
	o.hidden = make([]bool, len(o.folded))
	for i := range len(o.folded) - pieceLength + 1 {
		o.secret[piece(o.folded[i:])] = false
	}
	return o
}

// fold removes line breaks and lowers ASCII letters. Programs wrap base64, and write hexadecimal digits in either case.
func fold(text string) []byte {
	folded := make([]byte, 0, len(text))
	for _, c := range []byte(text) {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if !isBreak(c) {
			folded = append(folded, c)
		}
	}
	return folded
}

func isBreak(c byte) bool { return c == '\n' || c == '\r' }

// findPieces notes the pieces that the text shares with a folded value.
func (o *output) findPieces(value []byte) {
	for i := range len(value) - pieceLength + 1 {
		p := piece(value[i:])
		if _, shared := o.secret[p]; shared {
			o.secret[p] = true
		}
	}
}

// hideAll hides each occurrence of a folded word.
func (o *output) hideAll(word []byte) {
	for from := 0; ; from++ {
		i := bytes.Index(o.folded[from:], word)
		if i < 0 {
			return
		}
		from += i
		o.hide(from, from+len(word))
	}
}

func (o *output) hide(from, to int) {
	for i := max(from, 0); i < min(to, len(o.hidden)); i++ {
		o.hidden[i] = true
	}
}

// String returns the masked text.
func (o *output) String() string {
	for i := range len(o.folded) - pieceLength + 1 {
		if o.secret[piece(o.folded[i:])] {
			o.hide(i, i+pieceLength)
		}
	}

	var b strings.Builder
	next := 0 // the position of the next byte that is no line break
	for _, c := range []byte(o.text) {
		afterHidden := next > 0 && o.hidden[next-1]
		beforeHidden := next < len(o.hidden) && o.hidden[next]
		switch {
		case afterHidden && beforeHidden: // one mask covers the whole run
		case isBreak(c) || !beforeHidden:
			b.WriteByte(c)
		default:
			b.WriteString(Text)
		}
		if !isBreak(c) {
			next++
		}
	}
	return b.String()
}
