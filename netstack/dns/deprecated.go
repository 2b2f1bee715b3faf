package dns

import (
	"slices"
	"time"
)

// MissingNames returns the names that pods keep looking up without success, although a similar one exists.
//
// Deprecated: Use [Server.Misses].
func (s *Server) MissingNames(now time.Time) []MissingName {
	return slices.DeleteFunc(s.Misses(now, nil), func(m MissingName) bool { return m.Nearest == "" })
}
