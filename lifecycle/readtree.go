package lifecycle

import "starling.dev/starling/api"

// readTree finds the readers of a path. It holds the declared reads of all steps, segment by
// segment. A pattern covers every path that it is a prefix of; "*" matches any one segment.
type readTree struct {
	here set // the patterns that end here
	kids map[string]*readTree
	any  *readTree
}

func (t *readTree) add(pattern string, reader int) {
	for pattern != "" {
		var segment string
		segment, pattern, _ = api.Cut(pattern)
		t = t.child(segment)
	}
	t.here.add(reader)
}

func (t *readTree) child(segment string) *readTree {
	if segment == "*" {
		if t.any == nil {
			t.any = &readTree{}
		}
		return t.any
	}
	if t.kids == nil {
		t.kids = map[string]*readTree{}
	}
	if t.kids[segment] == nil {
		t.kids[segment] = &readTree{}
	}
	return t.kids[segment]
}

// readers returns the steps that read the path. It does not split the path into a slice, since it
// runs for every change.
func (t *readTree) readers(path string) set {
	found := t.here
	if path == "" || (t.kids == nil && t.any == nil) {
		return found
	}
	segment, rest, _ := api.Cut(path)
	if kid, ok := t.kids[segment]; ok {
		found |= kid.readers(rest)
	}
	if t.any != nil {
		found |= t.any.readers(rest)
	}
	return found
}
