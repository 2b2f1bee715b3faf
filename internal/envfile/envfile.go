package envfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"

	"starling.dev/starling/internal/textfile"
)

// Limits of a file.
const (
	// MaxSize is the size of the largest file, in bytes.
	MaxSize = 1 << 20
	// MaxExpanded is the number of bytes that variables may insert into a file.
	MaxExpanded = 16 << 20
	// MaxVariables is the number of variables in one value. The time to replace them grows with its square.
	MaxVariables = 256
)

// Hole stands for a variable without a value. No file contains it, since [textfile.DecodeUnchecked] refuses it.
const Hole = "\x00"

// Origin describes the line that gave a value.
type Origin struct {
	// File is the name of its file, and Line its text.
	File, Line string
	// Uses lists the variables that it names.
	Uses []string
	// Lacks lists those that are missing from the value. Only ${NAME} counts, since $NAME may be a part of a password.
	Lacks []string
	// Pattern is the value with a [Hole] for each missing variable.
	Pattern string
}

// Reader reads files into one set of values.
type Reader struct {
	// Open opens a file. Read and ReadRaw need it.
	Open func(path string) (io.ReadCloser, error)
	// Values gets the values. Later lines can refer to those that it has, and replace them.
	Values map[string]string
	// Outer returns a variable that takes precedence over Values in ${NAME}. It may be nil.
	Outer func(name string) (string, bool)
	// Fallback returns a variable that has no value. hasDefault says that the file gives it a default. It may be nil.
	Fallback func(name string, hasDefault bool) (string, bool)
	// Warnings lists the places where a value has lost a part, or gained a comment.
	Warnings []string
	// Origins gets the origin of each value that Read and Parse add. It may be nil.
	Origins map[string]Origin

	expanded int // bytes that variables have inserted
}

// Read reads a file. name is its name in messages.
func (r *Reader) Read(path, name string) error {
	text, err := readText(r.Open, path, name)
	if err != nil {
		return err
	}
	return r.Parse(text, name)
}

// Parse is like Read, for the result of [ReadText].
func (r *Reader) Parse(text, name string) error {
	for s := range statements(text) {
		if !utf8.ValidString(strings.TrimSuffix(s.text, s.comment)) {
			return textfile.NotText(name, s.line)
		}
		if err := r.evaluate(s, name); err != nil {
			return err
		}
	}
	return nil
}

// ReadRaw reads a file in which quotes and $ have no meaning, as `docker run --env-file` does.
func (r *Reader) ReadRaw(path, name string) error {
	text, err := readText(r.Open, path, name)
	if err != nil {
		return err
	}

	for i, line := range strings.Split(text, "\n") {
		key, value, found := strings.Cut(strings.TrimRight(strings.TrimLeft(line, " \t"), "\r"), "=")
		if !strings.HasPrefix(key, "#") && !utf8.ValidString(line) {
			return textfile.NotText(name, i+1)
		}

		if !found {
			value, found = r.lookUp(key, false)
		}
		if found && key != "" && key[0] != '#' {
			r.Values[key] = value
		}
	}
	return nil
}

// ReadText returns the text of a file. Errors call it name.
func ReadText(path, name string) (string, error) { return readText(openFile, path, name) }

func openFile(path string) (io.ReadCloser, error) { return os.Open(path) }

func readText(open func(string) (io.ReadCloser, error), path, name string) (string, error) {
	f, err := open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()

	data, err := textfile.Read(name, f, MaxSize)
	if err != nil {
		return "", err
	}

	text, err := textfile.DecodeUnchecked(name, data)
	if !strings.Contains(text, "\n") { // the line ends of old Macs
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return text, err
}

func (r *Reader) lookUp(name string, hasDefault bool) (string, bool) {
	if r.Outer != nil {
		if value, ok := r.Outer(name); ok {
			return value, true
		}
	}

	value, ok := r.Values[name]
	if value == "" && r.Fallback != nil {
		if fallback, found := r.Fallback(name, hasDefault); found {
			return fallback, true
		}
	}
	return value, ok
}

// CountVariables returns how many variables a value refers to, at most.
func CountVariables(text string) int { return strings.Count(text, "$") - 2*strings.Count(text, "$$") }

// withDefault matches the beginning of a reference that says what to do if its variable is not set.
var withDefault = regexp.MustCompile(`\$\{(\w+):?([-+?])`)

// evaluate adds the value of a statement in a file.
func (r *Reader) evaluate(s statement, file string) error {
	place := fmt.Sprintf("%s:%d", file, s.line)
	if s.unclosed {
		return fmt.Errorf("%s: the quote that begins the value is not closed; close it, or put the whole value in other quotes", place)
	}
	if !s.literal && CountVariables(s.text) > MaxVariables {
		return fmt.Errorf("%s: the value has more than %d variables; if $ is meant as text, put it in single quotes", place, MaxVariables)
	}

	optional, hasDefault := map[string]bool{}, map[string]bool{}
	for _, match := range withDefault.FindAllStringSubmatch(s.text, -1) {
		optional[match[1]], hasDefault[match[1]] = true, match[2] == "-"
	}

	origin := Origin{File: file, Line: strings.TrimSpace(strings.TrimSuffix(s.text, s.comment))}
	values, err := dotenv.UnmarshalWithLookup(s.text+"\n", func(name string) (string, bool) {
		value, ok := r.lookUp(name, hasDefault[name])
		r.expanded += len(value)
		origin.Uses = append(origin.Uses, name)
		if !ok && strings.Contains(s.text, "${"+name+"}") {
			origin.Lacks = append(origin.Lacks, name)
		}

		switch {
		case r.expanded > MaxExpanded:
			return "", true
		case !ok && s.assigns && !optional[name]:
			return Hole, true
		}
		return value, ok
	})
	if r.expanded > MaxExpanded {
		return fmt.Errorf("%s: the variables up to here expand to more than %d MiB; look for values that repeat each other",
			place, MaxExpanded>>20)
	}
	if err != nil {
		return fmt.Errorf("%s: %s", place, withoutValue(err))
	}

	for name, value := range values {
		r.Values[name] = strings.ReplaceAll(value, Hole, "")
		if r.Origins != nil {
			origin.Pattern = value
			r.Origins[name] = origin
		}
		if strings.Contains(value, Hole) {
			r.warn(place, name, "a $ in it names a variable that is not set; if $ is meant as text, put the value in single quotes")
		}
		if s.keepsComment {
			r.Warnings = append(r.Warnings, fmt.Sprintf(
				"%s: the text from # on is part of the value of %s, as in Docker; put the value in quotes, even if it is empty", place, name))
		}
		if s.trailing {
			r.warn(place, name, "text follows its closing quote; put the whole value in other quotes")
		}
	}
	return nil
}

func (r *Reader) warn(place, name, reason string) {
	r.Warnings = append(r.Warnings, fmt.Sprintf("%s: a part of the value of %s is lost, because %s", place, name, reason))
}

// withoutValue describes an error of the parser, whose own text may quote a value.
func withoutValue(err error) string {
	var invalid *template.InvalidTemplateError
	var missing *template.MissingRequiredError

	switch {
	case errors.As(err, &invalid):
		return "a ${ in the value begins no variable; if it is meant as text, put the value in single quotes"
	case errors.As(err, &missing):
		return "the value requires a variable that is not set; set it above this line"
	}
	return "the line is not of the form NAME=VALUE; begin a comment with #, and put a value of several lines in quotes"
}
