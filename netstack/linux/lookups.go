package linux

import "strings"

// DropsLookups reports whether a firewall drops the DNS queries of pods.
func (f Finding) DropsLookups() bool {
	return f.Check == "firewall" && strings.Contains(f.Problem, "DNS queries of pods (UDP port 53)")
}
