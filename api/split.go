package api

import (
	"encoding/json"
	"regexp"
	"strings"

	"starling.dev/starling/internal/textfile"
)

// maxDocument is the size of the longest document, in bytes. It leaves room for comments, and for
// the indentation and escapes with which Render writes the largest spec.
const maxDocument = 8 * MaxSpec

// maxDocuments is the maximum number of documents in a file.
const maxDocuments = 50_000

var (
	secretKind = regexp.MustCompile(`(?i)\bkind["']?\s*:\s*["']?secrets?\b`)
	kindLine   = regexp.MustCompile(`(?m)^kind:`)
)

// readDocuments parses a file. It fails if the file is no text or exceeds a limit. All other faults
// are problems of the documents.
func readDocuments(file string, data []byte) ([]*document, error) {
	if len(data) > textfile.MaxSpecs {
		return nil, Errorf(TooLarge, "%s is larger than the limit of %d MiB; split it", file, textfile.MaxSpecs>>20)
	}

	text, err := textfile.Decode(file, data)
	if err != nil {
		return nil, Errorf(SpecInvalid, "%v", err)
	}
	text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")

	docs, ok := splitList(file, text)
	if !ok {
		docs = splitDocuments(file, text)
	}
	if len(docs) > maxDocuments {
		return nil, Errorf(TooLarge, "%s has more than %d documents; split it", file, maxDocuments)
	}
	for _, d := range docs {
		if len(d.text) > maxDocument {
			return nil, d.tooLarge(len(d.text), maxDocument)
		}
	}

	expanded := 0
	for _, d := range docs {
		d.found = d.parse()
		expanded += d.expanded
		if d.expanded > maxExpanded || expanded > 4*textfile.MaxSpecs {
			return nil, Errorf(TooLarge, "%s:%d: the document is too large once its aliases are expanded; a spec may have %d bytes",
				file, d.line+1, MaxSpec)
		}
	}
	return docs, nil
}

func (d *document) tooLarge(size, limit int) error {
	return Errorf(TooLarge, "%s:%d: the document has %d bytes, and the limit is %d; move large values into the image or a volume",
		d.file, d.line+1, size, limit)
}

// splitDocuments splits a file at the lines that begin with "---", which can't occur elsewhere in
// YAML. Each document is parsed alone, so that one with a fault does not hide the faults of the
// others, and so that the size limit applies to each. It stops after more than maxDocuments.
func splitDocuments(file, text string) (docs []*document) {
	for line := 0; len(docs) <= maxDocuments; {
		end := documentLength(text)
		docs = append(docs, newDocument(file, line, text[:end]))
		if end == len(text) {
			break
		}

		line += strings.Count(text[:end], "\n")
		text = text[end:]
	}
	return docs
}

// documentLength returns the length of the first document of a text.
func documentLength(text string) int {
	for end := 0; ; end++ {
		next := strings.Index(text[end:], "---")
		if next < 0 {
			return len(text)
		}

		end += next
		if end > 0 && text[end-1] == '\n' && startsDocument(text[end:]) {
			return end
		}
	}
}

func startsDocument(text string) bool {
	rest, ok := strings.CutPrefix(text, "---")
	return ok && (rest == "" || strings.IndexByte(" \t\n", rest[0]) >= 0)
}

// splitList returns a document for each item of a list in JSON, such as `peer get -o json` prints.
// It returns false for any other text.
func splitList(file, text string) (docs []*document, ok bool) {
	if !strings.HasPrefix(strings.TrimSpace(text), "[") {
		return nil, false
	}

	dec := json.NewDecoder(strings.NewReader(text))
	_, err := dec.Token() // the bracket
	line, counted := 0, 0

	for err == nil && dec.More() && len(docs) <= maxDocuments {
		var item json.RawMessage
		if err = dec.Decode(&item); err != nil {
			break
		}

		end := int(dec.InputOffset())
		start := len(strings.TrimRight(text[:end-len(item)], " ")) // with the indentation, which columns count

		line += strings.Count(text[counted:start], "\n")
		counted = start

		d := newDocument(file, line, text[start:end])
		d.listed = true
		docs = append(docs, d)
	}
	return docs, err == nil && (len(docs) > maxDocuments || strings.TrimSpace(text[dec.InputOffset():]) == "]")
}
