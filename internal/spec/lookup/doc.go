// Package lookup finds objects by their content without reading all of them.
//
// An [Index] says under which terms an object is listed, such as its labels or its hosts. The engine builds an index at its first
// use, and then updates it with each change. Any other view is scanned, with the same result.
package lookup
