package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/finding"
)

const round = 15 * time.Second

var (
	defaults = Rules{Severity: finding.Warning, For: 2 * time.Minute, EndAfter: 2 * time.Minute}
	epoch    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
)

// single is one sender whose ledger is always stored.
type single struct {
	Tracker
	rules         Rules
	entries       []Entry
	now           time.Time
	down, unknown bool
	overflow      int
	messages      []string
}

func newSingle() *single { return &single{rules: defaults, now: epoch} }

func critical(id string) Problem { return Problem{ID: id, Severity: finding.Critical, Selected: true} }
func warning(id string) Problem  { return Problem{ID: id, Severity: finding.Warning, Selected: true} }

func (s *single) run(d time.Duration, problems ...Problem) {
	for end := s.now.Add(d); s.now.Before(end); s.now = s.now.Add(round) {
		stored := s.entries
		s.entries, s.overflow = s.Observe(s.rules, stored, Look{At: s.now, Problems: problems, Unknown: func(Entry) bool { return s.unknown }})
		switch due := s.Due(stored, s.entries, s.now); {
		case len(due) == 0:
		case s.down:
			s.Failed(s.now, 0)
		default:
			s.Sent(s.rules, s.now)
			s.entries, s.messages = Delivered(s.entries, due), append(s.messages, describe(due))
		}
	}
}

func describe(due []Entry) string {
	var parts []string
	for _, e := range due {
		state := e.Severity.String()
		if e.Ended != 0 {
			state = map[bool]string{false: "over", true: "missed"}[e.Told == finding.None]
		}
		parts = append(parts, state+" "+e.ID)
	}
	return strings.Join(parts, ", ")
}

func (s *single) want(t *testing.T, messages ...string) {
	t.Helper()
	if !slices.Equal(s.messages, messages) {
		t.Fatalf("the receiver got %q, want %q", s.messages, messages)
	}
	s.messages = nil
}

func TestAProblemIsAnnouncedOnceAndEndsOnce(t *testing.T) {
	s := newSingle()
	s.run(2*time.Minute, critical("a:X"))
	s.want(t)
	s.run(24*time.Hour, critical("a:X"))
	s.want(t, "critical a:X")
	s.run(2 * time.Minute)
	s.want(t)
	s.run(time.Hour)
	s.want(t, "over a:X")
	if len(s.entries)+len(s.watched) > 0 {
		t.Errorf("%v and %v are left", s.entries, s.watched)
	}
}

func TestShortProblemsWakeNobody(t *testing.T) {
	s := newSingle()
	for range 50 {
		s.run(90*time.Second, critical("a:X"))
		s.run(time.Minute)
	}
	s.want(t)
}

func TestAProblemWithGapsIsOneProblem(t *testing.T) {
	s := newSingle()
	for range 50 {
		s.run(30*time.Second, critical("a:X"))
		s.run(30 * time.Second)
	}
	s.want(t, "critical a:X")
}

func TestAProblemThatKeepsReturningStaysAnnounced(t *testing.T) {
	s := newSingle()
	for range 100 {
		s.run(4*time.Minute, critical("a:X"))
		s.run(6 * time.Minute)
	}
	s.want(t, "critical a:X", "over a:X", "critical a:X", "over a:X", "critical a:X")
}

func TestAWorseProblemIsAnnouncedAgainAndAMilderOneIsNotOver(t *testing.T) {
	s := newSingle()
	s.run(10*time.Minute, warning("a:X"))
	for range 5 {
		s.run(10*time.Minute, critical("a:X"))
		s.rules.Severity = finding.Critical
		s.run(10*time.Minute, warning("a:X"))
	}
	s.want(t, "warning a:X", "critical a:X")
}

func TestAProblemThatCannotBeSeenIsNotOver(t *testing.T) {
	s := newSingle()
	s.run(5*time.Minute, critical("a:X"))
	s.Tracker, s.unknown = Tracker{}, true
	s.run(time.Hour)
	s.want(t, "critical a:X")

	s.unknown = false
	s.run(5 * time.Minute)
	s.want(t, "over a:X")
}

func TestAJumpOfTheClockDecidesNothing(t *testing.T) {
	s := newSingle()
	s.run(5*time.Minute, critical("a:X"))
	for _, jump := range []time.Duration{9 * time.Minute, 1000 * time.Hour, -2000 * time.Hour} {
		s.run(round, critical("b:X"))
		s.now = s.now.Add(jump)
		s.run(round, critical("b:X"))
		s.run(time.Minute, critical("a:X"))
	}
	s.want(t, "critical a:X")
}

func TestAReceiverThatWasDownLearnsWhatItMissed(t *testing.T) {
	s := newSingle()
	s.run(5*time.Minute, critical("a:X"))
	s.down = true
	s.run(time.Hour, critical("b:X"))
	s.run(48*time.Hour, critical("c:X"))
	s.down = false
	s.run(maxPause+round, critical("c:X"))
	s.want(t, "critical a:X", "over a:X, missed b:X, critical c:X")
}

func TestASilenceHoldsBackBeginningsOnly(t *testing.T) {
	quiet := func(id string) Problem {
		return Problem{ID: id, Severity: finding.Critical, Selected: true, Silenced: true}
	}
	s := newSingle()
	s.run(5*time.Minute, critical("a:X"))
	s.run(time.Hour, quiet("a:X"), quiet("b:X"), quiet("c:X"))
	s.run(time.Hour, quiet("c:X"))
	s.run(time.Minute, critical("c:X"))
	s.want(t, "critical a:X", "over a:X", "critical c:X")
}

func TestAStormMakesFewMessages(t *testing.T) {
	s := newSingle()
	var problems []Problem
	for i := range 100 { // a new one in each round
		problems = append(problems, critical(fmt.Sprintf("o%d:X", i)))
		s.run(round, problems...)
	}
	s.run(10*time.Minute, problems...)

	if told := strings.Count(strings.Join(s.messages, " "), "critical"); told != 100 || len(s.messages) > 10 {
		t.Errorf("%d messages have %d problems", len(s.messages), told)
	}
}

func TestInventedProblemsDisplaceNoOthers(t *testing.T) {
	s := newSingle()
	s.down = true
	for i := range 100 {
		var invented []Problem
		for j := range 20 {
			invented = append(invented, critical(fmt.Sprintf("machine/thief:C%d-%d", i, j)), warning(fmt.Sprintf("machine/thief:W%d-%d", i, j)))
		}
		s.run(3*time.Minute, invented...)
	}

	s.down = false
	s.run(10*time.Minute, warning("machine/m1:DiskFull"))
	all := strings.Join(s.messages, " ")
	if !strings.Contains(all, "warning machine/m1:DiskFull") || strings.Count(all, "thief") > 2*maxOfObject {
		t.Errorf("the receiver got %q", s.messages)
	}
}

func TestWarningsLeaveRoomAndTheLargestLedgerFitsIntoAResult(t *testing.T) {
	many := func(problem func(string) Problem, prefix string) (list []Problem) {
		for i := range 500 {
			p := problem(fmt.Sprintf("%s%0197d:X", prefix, i))
			p.Witness = strings.Repeat("m", 63)
			list = append(list, p)
		}
		return list
	}

	var sides []Ledger
	for _, name := range []string{"a", "b"} {
		s := newSingle()
		s.run(5*time.Minute, many(warning, "w")...)
		s.run(5*time.Minute, append(many(critical, name), many(warning, "w")...)...)
		if n := count(s.entries, func(e Entry) bool { return e.Severity == finding.Critical }); n != 40 || s.overflow != 1000-MaxEntries {
			t.Fatalf("%d critical problems have an entry, and %d have none", n, s.overflow)
		}
		sides = append(sides, Ledger{}.Next(name, s.entries))
	}

	size := 0
	for path, value := range Merge(sides).Fields("status.ledgers.a") {
		size += len(path) + len(value)
	}
	if size > api.MaxSpec {
		t.Errorf("the ledger has %d bytes", size)
	}
}

func FuzzRead(f *testing.F) {
	seed := Ledger{}.Next("m1", []Entry{{ID: "a:X", Severity: finding.Critical, Since: 1, Repeat: true}}).Fields("l")
	f.Add(seed["l.versions"], seed["l.entries"])
	f.Add(`[{"number":-1}]`, `[{"severity":9},null]`)

	f.Fuzz(func(t *testing.T, versions, entries string) {
		l, ok := Read(api.Fields{"l.versions": versions, "l.entries": entries}, "l")
		if !ok {
			return
		}

		merged := Merge([]Ledger{l})
		describe(merged.Entries)
		if again, ok := Read(merged.Fields("l"), "l"); !ok || !slices.Equal(again.Entries, merged.Entries) {
			t.Errorf("%v is read as %v", merged, again)
		}
	})
}
