package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxSpecs is the size of the largest file of specs, in bytes.
const MaxSpecs = 16 << 20

// Read returns all bytes of the file with the given name. It stops and fails after limit bytes.
func Read(name string, r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}

	if len(data) > limit {
		return nil, fmt.Errorf("%s is larger than the limit of %d MiB; check that it is the right file, or split it", name, limit>>20)
	}
	return data, nil
}

// Decode returns the text of a file in UTF-8 or UTF-16, without its byte-order mark. Other encodings can't be told apart,
// so they are an error, which names the file and the line but quotes nothing.
func Decode(name string, data []byte) (string, error) {
	if order := byteOrder(data); order != nil {
		return decodeUTF16(name, data, order)
	}

	if utf8.Valid(data) {
		return strings.TrimPrefix(string(data), "\ufeff"), nil
	}

	valid := 0
	for valid < len(data) {
		r, size := utf8.DecodeRune(data[valid:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		valid += size
	}
	return "", NotText(name, 1+bytes.Count(data[:valid], []byte("\n")))
}

// DecodeUnchecked is like Decode, but keeps bytes that are not UTF-8. The caller checks the parts that it uses.
func DecodeUnchecked(name string, data []byte) (string, error) {
	if byteOrder(data) != nil {
		return Decode(name, data)
	}
	return strings.TrimPrefix(string(data), "\ufeff"), nil
}

// NotText returns the error for a line in an unknown encoding.
func NotText(name string, line int) error {
	return fmt.Errorf("%s:%d: the line is not UTF-8 text; save the file as UTF-8", name, line)
}

// byteOrder returns the byte order of UTF-16, or nil for other encodings. Without a byte-order mark, it relies on the
// first character being ASCII, as YAML does.
func byteOrder(data []byte) binary.ByteOrder {
	switch {
	case len(data) < 2:
		return nil
	case (data[0] == 0xff && data[1] == 0xfe) || (data[0] != 0 && data[1] == 0):
		return binary.LittleEndian
	case (data[0] == 0xfe && data[1] == 0xff) || (data[0] == 0 && data[1] != 0):
		return binary.BigEndian
	}
	return nil
}

func decodeUTF16(name string, data []byte, order binary.ByteOrder) (string, error) {
	var text strings.Builder
	line := 1

	for ; len(data) >= 2; data = data[2:] {
		r := rune(order.Uint16(data))
		if utf16.IsSurrogate(r) && len(data) >= 4 {
			data = data[2:]
			r = utf16.DecodeRune(r, rune(order.Uint16(data)))
			if r == utf8.RuneError {
				return "", NotText(name, line)
			}
		}

		if r == 0 || utf16.IsSurrogate(r) { // UTF-32, or no text at all
			return "", NotText(name, line)
		}
		if r == '\n' {
			line++
		}
		text.WriteRune(r)
	}

	if len(data) > 0 {
		return "", NotText(name, line)
	}
	return strings.TrimPrefix(text.String(), "\ufeff"), nil
}

// TrimmedLines splits a text at the line ends of any system. It removes the spaces around each line, and the byte-order mark that a
// line has if files were joined.
func TrimmedLines(text string) []string {
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(strings.TrimPrefix(line, "\ufeff"))
	}
	return lines
}
