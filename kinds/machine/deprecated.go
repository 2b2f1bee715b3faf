package machine

import (
	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
)

// Busy returns the finding that says what keeps a machine's processors busy. Only `why` has a current one.
//
// Deprecated: `why` lists that finding by itself.
func Busy(s *lifecycle.Scene, name string) []finding.Finding {
	for _, f := range s.Observed(api.Key{Kind: table.Name, Name: name}) {
		if f.Code == ProcessorsBusy && s.Fresh(f) {
			return []finding.Finding{f}
		}
	}
	return nil
}
