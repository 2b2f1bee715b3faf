package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Normalize checks a value against its field and returns its canonical form: "1000m" of cpu becomes
// "1". An edit that only changes the notation therefore makes no revision.
func (f *Field) Normalize(raw string) (string, error) {
	switch f.Type {
	case TypeString:
		return f.normalizeString(raw)
	case TypeStrings:
		list, err := readStrings(raw)
		if err != nil {
			return "", f.mismatch(raw)
		}
		for i, item := range list {
			list[i] = f.spell(item)
		}
		return List(list...), checkText(list...)
	case TypeInt, TypePort:
		return f.normalizeInt(raw)
	case TypeBool:
		b, err := readBool(raw)
		if err != nil {
			return "", f.mismatch(raw)
		}
		return Bool(b), nil
	case TypeCPU:
		return normalizeUnit(f, raw, ParseCPU, CPU)
	case TypeBytes:
		return normalizeUnit(f, raw, ParseBytes, Bytes)
	case TypeDuration:
		return normalizeUnit(f, raw, ParseDuration, Duration)
	case TypeTime:
		return normalizeUnit(f, raw, parseTime, func(t time.Time) string { return Time(t) })
	default:
		return Canonical(raw)
	}
}

func (f *Field) normalizeString(raw string) (string, error) {
	s, err := readString(raw)
	if err != nil {
		return "", f.mismatch(raw)
	}
	s = f.spell(s)
	if len(f.Enum) > 0 && !slices.Contains(f.Enum, s) {
		hint := DidYouMean(s, f.Enum)
		return "", fmt.Errorf("%q is not one of %s%s", s, strings.Join(f.Enum, ", "), hint)
	}
	if plain(s) && len(raw) == len(s)+2 && raw[1:len(raw)-1] == s {
		return raw, checkText(s) // it is canonical already
	}
	return Str(s), checkText(s)
}

func (f *Field) spell(s string) string {
	if f.Spell == nil {
		return s
	}
	return f.Spell(s)
}

func (f *Field) normalizeInt(raw string) (string, error) {
	if sortOf(raw) != "a number" {
		return "", f.mismatch(raw)
	}
	s, err := canonicalNumber(raw)
	if err != nil {
		return "", err
	}
	if n, _ := readInt(s); f.Type == TypePort && (n < 1 || n > 65535) {
		return "", fmt.Errorf("%s is not a port; ports are 1 to 65535", s)
	}
	return s, nil
}

func normalizeUnit[T any](f *Field, raw string, parse func(string) (T, error), write func(T) string) (string, error) {
	text := raw
	switch sortOf(raw) {
	case "a number":
		if len(raw) > 1 && raw[0] == '0' && digitCount(raw) == len(raw) {
			return "", notPlain(raw)
		}
	case "a string":
		s, err := readString(raw)
		if err != nil {
			return "", err
		}
		text = s
	default:
		return "", f.mismatch(raw)
	}
	v, err := parse(text)
	if err != nil {
		return "", err
	}
	return write(v), nil
}

// checkText refuses a NUL character, which neither a command line nor an environment can contain.
func checkText(list ...string) error {
	for _, s := range list {
		if strings.ContainsRune(s, 0) {
			return fmt.Errorf("%q contains a NUL character", s)
		}
	}
	return nil
}

// mismatch returns the error for a value of the wrong type. The most common mistake is a number in
// place of a string, so the message suggests quotes.
func (f *Field) mismatch(raw string) error {
	sort := sortOf(raw)
	if sort == "null" {
		return errors.New("the value is missing; write one, or leave the field out")
	}
	text := fmt.Sprintf("this is %s, but the field takes %s", sort, article(string(f.Type)))
	scalar := sort == "a number" || sort == "a truth value"
	switch {
	case f.Type == TypeString && scalar:
		text += "; write \"" + raw + `"`
	case f.Type == TypeStrings && sort == "a string":
		text += "; write " + asList(f, raw)
	case f.Type == TypeStrings && sort == "a list":
		text += quoteItem(raw)
	case f.Type != TypeStrings && (sort == "a map" || sort == "a list"):
		text += ". " + f.Doc // which says how to write it
	case f.Type == TypeBool:
		text += "; write true or false"
	case (f.Type == TypeInt || f.Type == TypePort) && sort == "a string":
		return notNumber(raw)
	}
	return errors.New(text)
}

// notNumber returns the error for a string in place of a whole number. YAML also turns unquoted
// numbers beyond 64 bits or with an exponent into strings.
func notNumber(raw string) error {
	s, err := readString(raw)
	if err != nil {
		return err
	}
	if strings.Trim(s, "+-0123456789.eE_") != "" || s == "" {
		return fmt.Errorf("%q is not a number", s)
	}
	if _, err = canonicalNumber(s); err == nil {
		return fmt.Errorf("this is a string, but the field takes a number; write %s", s)
	}
	return err
}

// quoteItem suggests how to write the first item of a list that is not a string.
func quoteItem(raw string) string {
	var items []json.RawMessage
	if json.Unmarshal([]byte(raw), &items) == nil {
		for _, item := range items {
			if sort := sortOf(string(item)); sort == "a number" || sort == "a truth value" {
				return fmt.Sprintf("; write %q instead of %s", item, item)
			}
		}
	}
	return "; put quotes around every item that is not a string"
}

func article(word string) string {
	if strings.ContainsRune("aeiou", rune(word[0])) {
		return "an " + word
	}
	return "a " + word
}

// sortOf returns the type of a JSON text, judged by its first character.
func sortOf(raw string) string {
	if raw == "" {
		return "nothing"
	}
	switch raw[0] {
	case '"':
		return "a string"
	case '[':
		return "a list"
	case '{':
		return "a map"
	case 't', 'f':
		return "a truth value"
	case 'n':
		return "null"
	}
	return "a number"
}

// check returns an error if a key is not allowed in a map with this rule.
func (r KeyRule) check(key string) error {
	if r.Check == nil {
		return nil
	}
	return r.Check(key)
}

func checkLabel(key string) error {
	prefix, name, qualified := strings.Cut(key, "/")
	if !qualified {
		return checkWord(key)
	}
	for part := range strings.SplitSeq(prefix, ".") {
		if err := CheckName(part); err != nil {
			return fmt.Errorf("%q before the slash is not a domain name: %w", prefix, err)
		}
	}
	return checkWord(name)
}

func checkEnv(key string) error {
	if key == "" || strings.ContainsAny(key, "=\x00 \t\r\n") {
		return fmt.Errorf("%q is not a name for an environment variable: it must not be empty or contain =, spaces or NUL", key)
	}
	return nil
}

// CheckName returns an error if a name is not an RFC 1123 label.
func CheckName(name string) error {
	ok := len(name) > 0 && len(name) <= 63 && name[0] != '-' && name[len(name)-1] != '-'
	for i := 0; ok && i < len(name); i++ {
		ok = isLower(name[i]) || isDigit(name[i]) || name[i] == '-'
	}
	if ok {
		return nil
	}
	return fmt.Errorf("%q is not a name: use 1 to 63 of a-z, 0-9 and -, without - at the beginning or end", name)
}

// checkWord checks a label key: like a name, but with capitals, dots and underscores.
func checkWord(word string) error {
	ok := len(word) > 0 && len(word) <= 63
	for i := 0; ok && i < len(word); i++ {
		c := word[i]
		inner := i > 0 && i < len(word)-1 && (c == '-' || c == '_' || c == '.')
		ok = isLower(c) || isDigit(c) || c >= 'A' && c <= 'Z' || inner
	}
	if ok {
		return nil
	}
	return fmt.Errorf("%q is not a label: use 1 to 63 letters and digits, with -, _ or . between them", word)
}

func isLower(c byte) bool { return c >= 'a' && c <= 'z' }
func isDigit(c byte) bool { return c >= '0' && c <= '9' }
