package decide

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/lifecycle/finding"
)

// ofMember returns a problem that only one member observes.
func ofMember(id string, severity finding.Severity) Problem {
	return Problem{ID: id, Severity: severity, Selected: true, Untrusted: true, Witnesses: []string{"member"}}
}

// The member raises the severity of its problems, which makes room for new ones of the same object.
func TestAMembersOwnProblemsLeaveRoomForOthers(t *testing.T) {
	s := newSingle()
	var invented []Problem
	for round := range 40 {
		for i := range invented {
			invented[i].Severity = finding.Critical
		}
		invented = append(invented, several(maxOfObject, fmt.Sprintf("machine/member:C%d-", round), func(id string) Problem {
			return ofMember(id, finding.Warning)
		})...)
		s.run(10*time.Minute, invented...)
	}

	s.run(time.Hour, append(invented, warning("deployment/shop:X"))...)
	if len(s.entries) != maxOfMember+1 {
		t.Errorf("%d problems have an entry, want %d of the member and that of the shop", len(s.entries), maxOfMember)
	}
}

func TestAMembersWarningsLeaveRoomForItsCriticalProblems(t *testing.T) {
	s, warnings := newSingle(), several(100, "pod/p", func(id string) Problem { return ofMember(id+":X", finding.Warning) })
	s.run(time.Hour, warnings...)
	s.run(time.Hour, append(warnings, ofMember("machine/member:DiskFull", finding.Critical))...)

	if !slices.ContainsFunc(s.entries, func(e Entry) bool { return e.Severity == finding.Critical }) {
		t.Errorf("the critical problem has no entry beside %d others", len(s.entries))
	}
}
