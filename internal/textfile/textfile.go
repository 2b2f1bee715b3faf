package textfile

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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

// Decode returns the text of a file in UTF-8, or in UTF-16 with a byte-order mark, without the mark. Anything else is an error,
// which names the file and the line but quotes nothing.
func Decode(name string, data []byte) (string, error) {
	text, err := DecodeUnchecked(name, data)
	if err != nil {
		return "", err
	}

	valid, _, err := transform.String(encoding.UTF8Validator, text)
	if err != nil {
		return "", NotText(name, lineAfter(valid))
	}
	return text, nil
}

// DecodeUnchecked is like Decode, but keeps bytes that are not UTF-8. The caller checks the parts that it uses.
func DecodeUnchecked(name string, data []byte) (string, error) {
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return "", fmt.Errorf("decode %s: %w", name, err)
	}
	text := string(decoded)

	if before, _, found := strings.Cut(text, "\x00"); found { // UTF-16 without a mark, UTF-32, or no text at all
		return "", NotText(name, lineAfter(before))
	}
	if before, _, found := strings.Cut(text, "\ufffd"); found && !isLossless(decoded, data) {
		return "", NotText(name, lineAfter(before))
	}
	return text, nil
}

// isLossless reports whether a text encodes to the data again. The decoder of UTF-16 puts U+FFFD for invalid bytes, without an error.
func isLossless(text, data []byte) bool {
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		again, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes(text)
		if err == nil && bytes.Equal(again, data) {
			return true
		}
	}
	return bytes.HasSuffix(data, text) // UTF-8
}

func lineAfter(text string) int { return 1 + strings.Count(text, "\n") }

// NotText returns the error for a line in an unknown encoding.
func NotText(name string, line int) error {
	return fmt.Errorf("%s:%d: the line is not UTF-8 text; save the file as UTF-8", name, line)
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
