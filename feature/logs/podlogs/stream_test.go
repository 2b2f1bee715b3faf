package podlogs_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/logs/logtest"
)

var (
	shop = api.Key{Namespace: "shop"}
	past = time.Date(2026, 3, 14, 15, 0, 0, 0, time.UTC)
)

func second(n int) time.Time { return past.Add(time.Duration(n) * time.Second) }

// read returns the merged backlog of machines.
func read(t testing.TB, q logs.Query, machines ...*logtest.Machine) (lines []string) {
	t.Helper()
	merge := logs.Merge{Query: q, Send: func(l *apiv1.LogLine) error {
		lines = append(lines, string(l.GetLine()))
		return nil
	}}
	merge.Machines = func(context.Context) (map[string]logs.Machine, error) {
		all := map[string]logs.Machine{}
		for i, m := range machines {
			all[fmt.Sprint("m", i)] = logs.Machine{Read: m.Stream}
		}
		return all, nil
	}
	if err := merge.Run(t.Context()); err != nil && err != logs.ErrNoLog {
		t.Fatal(err)
	}
	return lines
}

func want(t *testing.T, got []string, lines ...string) {
	t.Helper()
	if !slices.Equal(got, lines) {
		t.Errorf("got %.80q, want %.80q", got, lines)
	}
}

func TestTailTimeRangeAndGrepApplyToTheWholeStream(t *testing.T) {
	machines := []*logtest.Machine{logtest.New(t, 1<<30), logtest.New(t, 1<<30)}
	var all []string
	for n := range 900 {
		pod := (n * n / 7) % 5
		all = append(all, fmt.Sprintf("line %d %s", n, strings.Repeat("x", n%200)))
		machines[pod%2].Write(fmt.Sprint("web-", pod), 1+n/600, 1+n%600/200, logtest.Line(second(n), all[n]))
	}
	machines[0].Write("db-0", 1, 1, logtest.Line(second(899), "line 7 of another deployment"))
	machines[0].Remove("web-2")

	rapid.Check(t, func(rt *rapid.T) {
		q := logs.Query{Key: api.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}, Tail: rapid.IntRange(-1, 1000).Draw(rt, "tail")}
		expected := slices.Clone(all)
		if from := rapid.IntRange(0, 900).Draw(rt, "since"); from > 0 {
			q.Since, expected = second(from), expected[from:]
		}
		if cut := rapid.IntRange(0, len(expected)).Draw(rt, "lines after until"); cut > 0 {
			q.Until, expected = second(len(all)-cut), expected[:len(expected)-cut]
		}
		if pattern := rapid.SampledFrom([]string{"", "7 ", "line 1", "none"}).Draw(rt, "grep"); pattern != "" {
			q.Grep = regexp.MustCompile(pattern)
			expected = slices.DeleteFunc(expected, func(l string) bool { return !strings.Contains(l, pattern) })
		}
		if q.Tail != 0 {
			expected = expected[max(0, len(expected)-max(q.Tail, 0)):]
		}

		if got := read(t, q, machines...); !slices.Equal(got, expected) {
			rt.Fatalf("got %d lines, want %d", len(got), len(expected))
		}
	})
}

func TestLabelsContainersAndEarlierRuns(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Write("web-0", 1, 1, logtest.Line(second(1), "first run"))
	m.Write("web-0", 2, 1, logtest.Line(second(3), "second run"))
	m.Write("db-0", 1, 1, strings.Replace(logtest.Line(second(2), "long "), " f ", " p ", 1), logtest.Line(second(2), "line"))

	want(t, read(t, logs.Query{Key: shop}, m), "first run", "long line", "second run")
	want(t, read(t, logs.Query{Key: shop, Labels: map[string]string{"app": "db"}}, m), "long line")
	want(t, read(t, logs.Query{Key: shop, Previous: true}, m), "first run")
	want(t, read(t, logs.Query{Key: shop, Container: "other"}, m))
	want(t, read(t, logs.Query{Key: api.Key{Namespace: "bank"}}, m))
}

// follow returns a function that waits for the next line. The backlog has ended when it returns.
func follow(t *testing.T, m *logtest.Machine) (next func() string) {
	lines, ended := make(chan *apiv1.LogLine), make(chan error, 1)
	go func() {
		ended <- m.Stream(t.Context(), logs.Query{Key: shop, Follow: true, Tail: -1}, func(l *apiv1.LogLine) error {
			select {
			case lines <- l:
			case <-t.Context().Done():
			}
			return t.Context().Err()
		})
	}()
	t.Cleanup(func() { <-ended })

	for (<-lines).GetStream() != logs.StreamLive {
	}
	return func() string { return string((<-lines).GetLine()) }
}

func TestFollowingCoversNewPodsRestartsAndLastWords(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Say("web-0", "old")
	next := follow(t, m)

	m.Say("web-0", "new")
	want(t, []string{next()}, "new")
	m.Say("web-1", "another pod")
	want(t, []string{next()}, "another pod")
	m.Write("web-1", 2, 1, logtest.Line(time.Now(), "restarted"))
	want(t, []string{next()}, "restarted")

	m.Say("web-0", "last words")
	m.Remove("web-0")
	m.Say("web-0", "back again")
	want(t, []string{next(), next()}, "last words", "back again")
}

func TestASlowReaderIsToldOfRotatedLines(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Say("web-0", "old")
	next := follow(t, m)
	m.Say("web-0", "one")
	want(t, []string{next()}, "one")

	if err := os.Remove(m.Segment("web-0", 1, 1)); err != nil {
		t.Fatal(err)
	}
	m.Write("web-0", 1, 3, logtest.Line(time.Now(), "much later"))
	want(t, []string{next(), next()}, gapNote, "much later")
}

func TestMemoryIsBoundedWithAThousandPods(t *testing.T) {
	m := logtest.New(t, 1<<30)
	lines := slices.Repeat([]string{logtest.Line(past, strings.Repeat("x", 500))}, 200)
	for n := range 1000 { // 100 MB
		m.Write(fmt.Sprint("web-", n), 1, 1, lines...)
	}
	inUse := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}

	before, count := inUse(), 0
	err := m.Stream(t.Context(), logs.Query{Key: shop, Tail: 150_000}, func(l *apiv1.LogLine) error {
		if l.GetPod() == "" {
			return nil
		}
		if count++; count%50_000 == 1 && inUse()-before > 16<<20 {
			t.Errorf("the stream holds %d bytes", inUse()-before)
		}
		return nil
	})
	if err != nil || count != 150_000 {
		t.Errorf("got %d lines, and %v", count, err)
	}
}

func TestATailForEachPod(t *testing.T) {
	m1, m2 := logtest.New(t, 1<<30), logtest.New(t, 1<<30)
	m1.Say("web-0", "a1", "a2", "a3")
	m2.Say("web-1", "b1")
	m1.Say("web-2", "c1", "c2", "c3")
	want(t, read(t, logs.Query{Key: shop, Tail: 2, TailEach: true}, m1, m2), "a2", "a3", "b1", "c2", "c3")
}

// observed is a context that calls a function whenever it is checked.
type observed struct {
	context.Context
	checked func()
}

func (o observed) Err() error {
	o.checked()
	return o.Context.Err()
}

func TestContainersStartAndASearchCanEndAfterEachLine(t *testing.T) {
	const lines = 50
	m := logtest.New(t, 1<<30)
	m.Say("web-0", slices.Repeat([]string{"text"}, lines)...)

	for tail, passes := range []int{1, 2} {
		starts := 0
		ctx := observed{t.Context(), func() {
			m.Opened()
			starts++
		}}
		err := m.Stream(ctx, logs.Query{Key: shop, Tail: tail, Grep: regexp.MustCompile("other")}, func(*apiv1.LogLine) error { return nil })
		if err != nil || starts < passes*lines {
			t.Errorf("with the tail %d, the search pauses %d times, and ends with %v", tail, starts, err)
		}
	}
}

func TestStreamsShareOneInotifyInstance(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Say("web-0", "old")
	streams := []func() string{follow(t, m), follow(t, m)}
	t.Run("one that ends", func(t *testing.T) { follow(t, m) })

	instances := 0
	files, _ := filepath.Glob("/proc/self/fd/*")
	for _, file := range files {
		if target, _ := os.Readlink(file); target == "anon_inode:inotify" {
			instances++
		}
	}
	if instances != 1 {
		t.Errorf("there are %d instances", instances)
	}

	for _, text := range []string{"one", "two"} {
		m.Say("web-0", text)
		want(t, []string{streams[0](), streams[1]()}, text, text)
	}
}
