package api

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxProblems is the maximum number of problems that are reported for a file.
const maxProblems = 20

// Spec is the content of one document of a file.
type Spec struct {
	Key Key
	// Fields holds the normalized spec and, if the document has one, the lifecycle.
	Fields Fields
	// Note is the author's note on the change.
	Note string
	// Start is the position where the document begins.
	Start Position

	source *document
}

// Locate returns the problems with their positions in the file, for problems that a peer found in
// the spec.
func (s Spec) Locate(problems []Problem) []Problem {
	if s.source == nil {
		return problems // not read from a file
	}
	return s.source.locate(slices.Clone(problems))
}

// ParseYAML parses the documents of a file, in YAML or JSON, and in UTF-8 or UTF-16. A list in JSON
// holds one document per item. Aliases and merge keys work within a document. Documents may be
// of the catalog's kinds and of kinds that the file itself defines. It is strict: if anything is
// unknown or wrong, it returns only an error, with the position and a remedy for each problem. The
// name of the file is only used in messages.
func (c *Catalog) ParseYAML(file string, data []byte) ([]Spec, error) {
	return c.Specs(ReadYAML(file, data))
}

// File holds the documents of a file. Reading them takes most of the time of [Catalog.ParseYAML], and needs no catalog.
type File struct {
	name string
	docs []*document
	err  error
}

// ReadYAML reads a file whose catalog is not known yet. [Catalog.Specs] reports its faults.
func ReadYAML(name string, data []byte) File {
	docs, err := readDocuments(name, data)
	return File{name, docs, err}
}

// Specs is like [Catalog.ParseYAML]. It changes the documents, so it must be the last use of the file.
func (c *Catalog) Specs(f File) ([]Spec, error) {
	if f.err != nil {
		return nil, f.err
	}
	file, docs := f.name, f.docs
	c, err := c.extend(file, docs)
	if err != nil {
		return nil, err
	}

	var specs []Spec
	var problems []Problem
	starts := map[Key]Position{}
	for _, d := range docs {
		if size := specSize(d.fields); size > MaxSpec {
			return nil, d.tooLarge(size, MaxSpec)
		}

		spec, found := Spec{}, d.found
		if found {
			d.keepVariables(c)
			spec = d.spec(c)
		}
		if found && len(d.problems) == 0 {
			d.checkTwice(spec, starts)
			specs = append(specs, spec)
		}
		problems = append(problems, d.problems...)
	}
	if len(problems) > 0 {
		return nil, invalid(file, problems)
	}
	if len(specs) == 0 {
		return nil, Errorf(SpecInvalid, "%s contains no document; write one that begins with kind: and name:", file)
	}
	return specs, nil
}

var quotation = regexp.MustCompile(`".*"`)

// invalid returns an error with the problems in the order of the file.
func invalid(file string, problems []Problem) error {
	for i, p := range problems {
		if p.At.secret && (p.Path == "" || Below(p.Path, "spec.values")) {
			problems[i].Message = quotation.ReplaceAllString(p.Message, `"…"`)
		}
	}
	slices.SortStableFunc(problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.At.Line, b.At.Line), cmp.Compare(a.At.Column, b.At.Column))
	})
	count, shown := "1 problem", ""
	if n := len(problems); n > 1 {
		count = strconv.Itoa(n) + " problems"
	}
	if len(problems) > maxProblems {
		problems, shown = problems[:maxProblems], fmt.Sprintf(" (the first %d are shown)", maxProblems)
	}
	return &Error{Code: SpecInvalid, Message: fmt.Sprintf("%s has %s%s; nothing was changed", file, count, shown), Problems: problems}
}

// ExtendFrom returns the catalog with everything that the objects in a file add to it, for the
// other files of the same apply. It ignores documents that can't be parsed.
func (c *Catalog) ExtendFrom(f File) *Catalog {
	all, _ := c.extend(f.name, f.docs) // Specs reports it
	return all
}

// Lacks reports whether a file uses a kind or a target that is not in the catalog.
func (c *Catalog) Lacks(file File) bool {
	for _, d := range file.docs {
		if !d.found {
			continue
		}
		k, ok := c.KindByName(d.fields.String("kind"))
		if f, _ := c.FieldOf(k.Name, fieldTarget); !ok || d.fields.Has(fieldTarget) && !slices.Contains(f.Enum, d.fields.String(fieldTarget)) {
			return true
		}
	}
	return false
}

// maxDefinitions limits the documents of a file that extend the catalog. Each copies it, so the time is quadratic in their number.
const maxDefinitions = 500

// definitions returns the documents that extend the catalog, as functions that do so, in the order in which they must run.
func (c *Catalog) definitions(docs []*document) (list []func(*Catalog) *Catalog) {
	for _, k := range c.Extensions() {
		for _, d := range docs {
			if d.found && strings.EqualFold(d.fields.String("kind"), k.Name) {
				list = append(list, func(all *Catalog) *Catalog { return k.Extend(all, d.fields.String("name"), d.fields) })
			}
		}
	}
	return list
}

// extend returns the catalog with the definitions of a file. If there are too many, it returns c and an error.
func (c *Catalog) extend(file string, docs []*document) (*Catalog, error) {
	definitions := c.definitions(docs)
	if len(definitions) > maxDefinitions {
		return c, Errorf(TooLarge, "%s defines more than %d kinds and targets; split it", file, maxDefinitions)
	}

	for _, define := range definitions {
		c = define(c)
	}
	return c, nil
}

// checkTwice reports an object that the file names twice. It adds a new one to starts.
func (d *document) checkTwice(spec Spec, starts map[Key]Position) {
	first, twice := starts[spec.Key]
	if !twice {
		starts[spec.Key] = spec.Start
		return
	}

	d.problems = append(d.problems, Problem{
		Message: fmt.Sprintf("this file defines %s twice; the first definition begins in line %d", spec.Key, first.Line),
		At:      spec.Start,
	})
}

func lineOf(p Position) string { return strconv.Itoa(p.Line) }
