package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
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
	mute          string // a machine whose findings are not available
	overflow      int
	messages      []string
}

func newSingle() *single { return &single{rules: defaults, now: epoch} }

func critical(id string) Problem { return Problem{ID: id, Severity: finding.Critical, Selected: true} }
func warning(id string) Problem  { return Problem{ID: id, Severity: finding.Warning, Selected: true} }

func (s *single) run(d time.Duration, problems ...Problem) {
	for end := s.now.Add(d); s.now.Before(end); s.now = s.now.Add(round) {
		stored := s.entries
		unknown := func(_, witness string) bool { return s.unknown || (witness != "" && witness == s.mute) }
		s.entries, s.overflow = s.Observe(s.rules, stored, Look{At: s.now, Problems: problems, Unknown: unknown})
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
			p.Witnesses = []string{strings.Repeat("m", 63)}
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
	f.Add(seed["l.versions"], seed["l.entries"], `[{"id":"b:X","since":1,"gone":true}]`)
	f.Add(`[{"number":-1}]`, `[{"severity":9},null]`, `[null]`)

	f.Fuzz(func(t *testing.T, versions, entries, waits string) {
		l, ok := Read(api.Fields{"l.versions": versions, "l.entries": entries, "l.waits": waits}, "l")
		if !ok {
			return
		}

		merged := Merge([]Ledger{l})
		describe(merged.Entries)
		new(Tracker).Observe(defaults, merged.Entries, Look{At: epoch, Waits: merged.Waits, Unknown: func(_, _ string) bool { return false }})
		if again, ok := Read(merged.Fields("l"), "l"); !ok || !slices.Equal(again.Entries, merged.Entries) {
			t.Errorf("%v is read as %v", merged, again)
		}
	})
}

func silenced(p Problem) Problem {
	p.Silenced = true
	return p
}

func several(n int, prefix string, problem func(string) Problem) (list []Problem) {
	for i := range n {
		list = append(list, problem(fmt.Sprintf("%s%d:X", prefix, i)))
	}
	return list
}

func TestTheSelectionAppliesToAllThatWasNotSent(t *testing.T) {
	s := newSingle()
	s.run(time.Hour, silenced(critical("a:X")), silenced(warning("b:X")), warning("told:X"))
	s.down = true
	s.run(time.Hour, silenced(critical("a:X")), silenced(warning("b:X")), warning("told:X"), critical("c:X"), warning("d:X"))

	excepted := func(id string) Problem { return Problem{ID: id, Severity: finding.Critical} }
	s.down, s.rules.Severity = false, finding.Critical
	s.run(time.Hour, excepted("a:X"), warning("b:X"), excepted("told:X"), excepted("c:X"))
	s.run(time.Hour)
	s.want(t, "warning told:X", "over told:X")
}

func TestAProblemThatReturnsAfterItsEndWaitsAgain(t *testing.T) {
	s := newSingle()
	s.rules.For = time.Hour
	s.run(2*time.Hour, critical("a:X"))
	for len(s.entries) > 0 {
		s.run(round)
	}

	returned := s.now
	s.run(59*time.Minute, critical("a:X"))
	s.want(t, "critical a:X", "over a:X")
	s.run(2*time.Minute, critical("a:X"))
	if s.want(t, "critical a:X"); !s.entries[0].Began().Equal(returned) {
		t.Errorf("it has returned at %v, and not at %v", returned, s.entries[0].Began())
	}
}

func TestRareBlipsDoNotAddUp(t *testing.T) {
	s := newSingle()
	s.rules.For = 24 * time.Hour
	for range 10 {
		s.run(time.Minute, critical("a:X"))
		s.run(5 * time.Hour)
	}
	s.want(t)
}

func TestSilencedAndCriticalProblemsLeaveWarningsTheirRoom(t *testing.T) {
	s, loud := newSingle(), several(90, "critical", critical)
	s.run(time.Hour, loud...)
	if s.run(time.Hour, append(loud, warning("a:X"))...); s.messages[len(s.messages)-1] != "warning a:X" {
		t.Errorf("beside critical problems, %d have no room", s.overflow)
	}

	s, quiet := newSingle(), several(200, "test", func(id string) Problem { return silenced(warning(id)) })
	s.run(time.Hour, quiet...)
	s.run(time.Hour, slices.Concat(quiet, several(maxMinor, "shop", warning))...)
	if told := strings.Count(strings.Join(s.messages, " "), "shop"); told != maxMinor || len(s.entries) > MaxEntries {
		t.Errorf("beside silenced problems, %d warnings were sent, and there are %d entries", told, len(s.entries))
	}

	s.run(time.Hour, slices.Concat(several(200, "test", warning), several(maxMinor, "shop", warning))...)
	if len(s.entries) != maxMinor {
		t.Errorf("after the silence, %d warnings have an entry", len(s.entries))
	}
}

func TestHearsayAboutManyObjectsDisplacesNothing(t *testing.T) {
	invented := several(200, "site/s", func(id string) Problem {
		return Problem{ID: id + ":reported", Severity: finding.Warning, Selected: true, Hearsay: true, Witnesses: []string{"thief"}}
	})
	s := newSingle()
	s.run(time.Hour, invented...)
	s.run(time.Hour, append(invented, warning("site/s0:X"))...)
	if len(s.entries) != maxOfObject+1 || s.overflow > 0 {
		t.Errorf("%d problems have an entry, and %d have no room", len(s.entries), s.overflow)
	}
}

func TestSilencedProblemsOfAnObjectLeaveItsOthersTheirRoom(t *testing.T) {
	s, quiet := newSingle(), several(maxOfObject, "machine/m1:C", func(id string) Problem { return silenced(warning(id)) })
	s.run(time.Hour, quiet...)
	s.run(time.Hour, append(quiet, warning("machine/m1:DiskFull"))...)
	s.want(t, "warning machine/m1:DiskFull")
}
