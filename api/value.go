package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Str returns the canonical JSON text of a string: valid UTF-8 without HTML escaping.
func Str(s string) string {
	if plain(s) {
		return `"` + s + `"`
	}
	return encodeJSON(s)
}

// encodeJSON returns the JSON of a string, or of a value that was decoded from JSON.
func encodeJSON(v any) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic("unreachable: strings and decoded values encode: " + err.Error())
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// plain reports whether a string needs no escaping in JSON.
func plain(s string) bool {
	for i := 0; i < len(s); i++ {
		if c := s[i]; c < ' ' || c >= utf8.RuneSelf-1 || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// Int returns the canonical JSON text of an integer.
func Int[T ~int | ~int32 | ~int64 | ~uint16 | ~uint32](n T) string {
	return strconv.FormatInt(int64(n), 10)
}

// Bool returns the canonical JSON text of a boolean.
func Bool(b bool) string { return strconv.FormatBool(b) }

// List returns the canonical JSON text of a list of strings.
func List(items ...string) string {
	var b strings.Builder
	b.WriteByte('[')
	for i, s := range items {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(Str(s))
	}
	b.WriteByte(']')
	return b.String()
}

// CPU returns the canonical JSON text of an amount of CPU in thousandths of a core.
func CPU(milli int64) string { return Str(FormatCPU(milli)) }

// Bytes returns the canonical JSON text of a size in bytes.
func Bytes(n int64) string { return Str(FormatBytes(n)) }

// Duration returns the canonical JSON text of a duration.
func Duration(d time.Duration) string { return Str(FormatDuration(d)) }

// Time returns the canonical JSON text of a time in UTC.
func Time(t time.Time) string { return Str(t.UTC().Format(time.RFC3339Nano)) }

// errFraction refuses fractions and exponents, because replicas on different hardware must compute
// the same bytes.
var errFraction = errors.New("is not a whole number; fractions are not supported, so use a smaller unit")

// Canonical returns the canonical form of a JSON text: no spaces, sorted members, no HTML escaping,
// and only whole numbers of 64 bits.
func Canonical(text string) (string, error) {
	v, err := decodeJSON(text)
	if err != nil {
		return "", err
	}
	if v, err = wholeNumber(v); err != nil {
		return "", err
	}
	return encodeJSON(v), nil
}

// plainString returns the content of a JSON string that has no escapes. Most values are such, and a decoder takes far longer.
func plainString(text string) (string, bool) {
	if len(text) < 2 || text[0] != '"' || text[len(text)-1] != '"' {
		return "", false
	}
	content := text[1 : len(text)-1]
	return content, plain(content)
}

func decodeJSON(text string) (any, error) {
	if s, ok := plainString(text); ok {
		return s, nil
	}
	if !utf8.ValidString(text) {
		return nil, errors.New("the value is not valid UTF-8")
	}
	dec := json.NewDecoder(strings.NewReader(text))
	dec.UseNumber()
	var v any
	if err := dec.Decode(&v); err != nil {
		return nil, fmt.Errorf("read JSON value: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("read JSON value: unexpected data after the value")
	}
	return v, nil
}

// checkNumbers makes every number of a nested value canonical, in place.
func checkNumbers(v any) (err error) {
	switch v := v.(type) {
	case []any:
		for i := range v {
			if v[i], err = wholeNumber(v[i]); err != nil {
				return err
			}
		}
	case map[string]any:
		for k := range v {
			if v[k], err = wholeNumber(v[k]); err != nil {
				return err
			}
		}
	}
	return nil
}

func wholeNumber(v any) (any, error) {
	n, ok := v.(json.Number)
	if !ok {
		return v, checkNumbers(v)
	}
	s, err := canonicalNumber(n.String())
	return json.Number(s), err
}

func canonicalNumber(s string) (string, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	switch canonical := strconv.FormatInt(n, 10); {
	case errors.Is(err, strconv.ErrRange):
		return "", fmt.Errorf("%s does not fit in 64 bits", s)
	case err != nil && strings.Trim(s, "+-.eE0123456789") == "":
		return "", fmt.Errorf("%s %w", s, errFraction)
	case err != nil || canonical != s && s != "-0":
		return "", notPlain(s)
	default:
		return canonical, nil
	}
}

// notPlain refuses notations that parsers read as different numbers, such as 010 or 0x10.
func notPlain(s string) error {
	return fmt.Errorf("%s is not a plain decimal number; write it without leading zeros, prefixes and underscores", s)
}
