package api

// SeenNone is like [Seen], for an object that did not exist.
const SeenNone = "none"

// Seen returns the text with which an edit names the state of its object that the author saw.
func Seen(id, revision string) string { return id + "@" + revision }
