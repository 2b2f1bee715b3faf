package routing

import (
	"net/netip"
	"time"
)

// Page is the body of the responses that a site gives when no pod answers, and during maintenance.
type Page struct {
	// Type is its Content-Type. If it is empty, the content decides.
	Type    string `json:",omitempty"`
	Content string
}

// Maintenance makes a site answer with 503.
type Maintenance struct {
	// Admit lists the visitors that still reach the pods.
	Admit      Ranges `json:",omitempty"`
	RetryAfter time.Duration
}

// Excludes reports whether a visitor gets the 503. m may be nil.
func (m *Maintenance) Excludes(visitor netip.Addr) bool {
	return m != nil && !m.Admit.Contains(visitor)
}
