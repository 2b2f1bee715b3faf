package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"starling.dev/starling/api"
)

var (
	epoch = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	web   = Track{Of: api.Key{Kind: "Deployment", Namespace: "default", Name: "web"}, Part: Usage}
)

func cores(t Track, n float64) Sample {
	return Sample{Track: t, Point: Point{Seconds: FineStep.Seconds(), Totals: []float64{CPU: n * FineStep.Seconds()}}}
}

// run adds the samples at each fine step of a duration, and returns the time of the last one.
func run(s *Store, from time.Time, d time.Duration, samples ...Sample) (last time.Time) {
	for at := from; at.Before(from.Add(d)); at = at.Add(FineStep) {
		s.Add(at, samples)
		s.SaveDue(context.Background(), at)
		last = at
	}
	return last
}

func pointsOf(t *testing.T, s *Store, since, now time.Time) []Point {
	t.Helper()
	points, err := s.Read(t.Context(), WindowSince(since, now), web)
	if err != nil {
		t.Fatal(err)
	}
	return points[web]
}

// filled returns how many steps since a time have a point, and fails unless each has the given cores.
func filled(t *testing.T, s *Store, since, now time.Time, want float64) (n int) {
	t.Helper()
	for i, p := range pointsOf(t, s, since, now) {
		if p.Seconds == 0 {
			continue
		}
		n++
		if got := p.Total(CPU) / p.Seconds; math.Abs(got-want) > 1e-6 {
			t.Fatalf("step %d has %g cores, want %g", i, got, want)
		}
	}
	return n
}

func sizeOf(t *testing.T, dir string) (size int64) {
	err := filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return size
}

func TestAnHourIsFineAndAWeekCoarse(t *testing.T) {
	dir := t.TempDir()
	s := New(dir)
	now := run(s, epoch, 8*24*time.Hour, cores(web, 0.5))
	if n := filled(t, s, now.Add(-time.Hour), now, 0.5); n != 241 {
		t.Errorf("the hour has %d points", n)
	}
	if n := filled(t, s, time.Time{}, now, 0.5); n != 673 {
		t.Errorf("the week has %d points", n)
	}
	if fine, coarse := len(s.fine.files.list()), len(s.coarse.files.list()); fine > 6 || coarse > 15 {
		t.Errorf("%d fine and %d coarse files remain", fine, coarse)
	}
}

func TestRestartLosesNothingAndCountsNothingTwice(t *testing.T) {
	dir := t.TempDir()
	s := New(dir)
	now := run(s, epoch, 7*time.Minute, cores(web, 2))
	if err := s.Save(t.Context(), now); err != nil {
		t.Fatal(err)
	}

	s = New(dir)
	now = run(s, now.Add(FineStep), time.Minute, cores(web, 2))
	if n := filled(t, s, epoch, now, 2); n != 32 {
		t.Errorf("eight minutes have %d points", n)
	}
	week := pointsOf(t, s, time.Time{}, now)
	if got := week[len(week)-1].Seconds; got != 480 {
		t.Errorf("the coarse step covers %g seconds", got)
	}
}

func TestTornFileLosesOnlyItsLastRecord(t *testing.T) {
	dir := t.TempDir()
	s := New(dir)
	now := run(s, epoch, 10*time.Minute+FineStep, cores(web, 1))
	file := s.fine.files.current
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	for cut := 1; cut < 100; cut++ {
		if err := os.WriteFile(file, whole[:len(whole)-cut], 0o600); err != nil {
			t.Fatal(err)
		}
		if n := filled(t, New(dir), epoch, now, 1); n != 21 {
			t.Fatalf("without %d bytes, %d points remain", cut, n)
		}
	}

	s = New(dir)
	now = run(s, now.Add(FineStep), 6*time.Minute, cores(web, 1))
	if n := filled(t, s, epoch, now, 1); n != 21+24 {
		t.Errorf("after the next write, there are %d points", n)
	}
}

func TestFlippedBitGivesNoWrongValue(t *testing.T) {
	dir := t.TempDir()
	s := New(dir)
	now := run(s, epoch, 10*time.Minute+FineStep, cores(web, 1))
	whole, err := os.ReadFile(s.fine.files.current)
	if err != nil {
		t.Fatal(err)
	}

	for i := range whole {
		damaged := bytes.Clone(whole)
		damaged[i] ^= 0x10
		if err := os.WriteFile(s.fine.files.current, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if n := filled(t, New(dir), epoch, now, 1); n == 41 {
			t.Fatalf("the damage at byte %d went unnoticed", i)
		}
	}
}

func TestCrowdOfPodsDisplacesNoDeployment(t *testing.T) {
	dir := t.TempDir()
	s := New(dir)
	var samples []Sample
	for i := range 2 * maxTracks {
		pod := cores(Track{Of: api.Key{Kind: "Pod", Namespace: "default", Name: fmt.Sprint("p", i)}, Part: Usage}, 1)
		pod.Minor = true
		samples = append(samples, pod)
	}

	now := run(s, epoch, 16*time.Minute, append(samples, cores(web, 1))...)
	if n := filled(t, s, epoch, now, 1); n != 64 {
		t.Errorf("the deployment has %d points", n)
	}
	if size := sizeOf(t, dir); size > 3*maxRecord+int64(s.coarse.recordSize) {
		t.Errorf("the files have %d bytes", size)
	}
}

func TestFilesStayWithinTheirLimitAfterTheClockWentBack(t *testing.T) {
	dir := t.TempDir()
	f := files{dir: dir, span: time.Minute, kept: time.Hour, limit: 10 * blockSize}
	for i := range 50 {
		if err := f.append(epoch.Add(-time.Duration(i)*time.Minute), make([]byte, blockSize)); err != nil {
			t.Fatal(err)
		}
	}
	if size := sizeOf(t, dir); size > f.limit {
		t.Errorf("the files have %d bytes", size)
	}
}

func TestFailedWriteIsReportedUntilOneSucceeds(t *testing.T) {
	dir := filepath.Join(t.TempDir(), Dir)
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s := New(dir)
	now := run(s, epoch, 6*time.Minute, cores(web, 1))
	if s.Fault() == nil {
		t.Error("a file in the place of the directory is no fault")
	}

	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	run(s, now.Add(FineStep), 5*time.Minute, cores(web, 1))
	if err := s.Fault(); err != nil {
		t.Error(err)
	}
}

// An SD card wears by the bytes that are written, so a machine with 65 deployments of one busy pod each has a daily limit.
func TestADayWritesLittle(t *testing.T) {
	var samples []Sample
	for i := range 130 {
		track := Track{Of: api.Key{Kind: "Deployment", Namespace: "default", Name: fmt.Sprint("service-", i)}, Part: Usage}
		samples = append(samples, Sample{Track: track, Point: Point{Seconds: 15, Totals: []float64{1, 2, 3, 4, 0}}})
	}

	dir := t.TempDir()
	run(New(dir), epoch, time.Hour+FineStep, samples...)
	daily := 24 * sizeOf(t, dir)
	t.Logf("%d bytes a day", daily)
	if daily > 22e6 {
		t.Errorf("a day writes %d bytes", daily)
	}
}

func FuzzFile(f *testing.F) {
	entry := appendEntry(nil, web.name(), appendPoint(nil, 7, Point{Seconds: 1, Totals: []float64{math.Inf(1), 0, -1, math.NaN()}}))
	f.Add(entry)
	f.Fuzz(func(t *testing.T, entries []byte) {
		record := append(make([]byte, headerSize), entries...)
		seal(record)
		eachEntry(bytes.NewReader(append(record, entries...)), func(_, points []byte) {
			eachPoint(points, func(_ int64, p Point) {
				for _, v := range append([]float64{p.Seconds}, p.Totals...) {
					if !(v >= 0) || math.IsInf(v, 0) || len(p.Totals) > maxTotals {
						t.Fatalf("got %v", p)
					}
				}
			})
		})
	})
}

func TestWriteWithAWrongClockKeepsTheWeek(t *testing.T) {
	const day = 24 * time.Hour
	for _, wrong := range []time.Duration{400 * day, -400 * day} {
		f := files{dir: t.TempDir(), span: day, kept: 7 * day, limit: 100 * blockSize}
		write := func(at time.Duration) {
			if err := f.append(epoch.Add(at), []byte("record")); err != nil {
				t.Fatal(err)
			}
		}

		for i := range time.Duration(7) {
			write(i * day)
		}
		write(wrong)
		if n := len(f.list()); n != 8 {
			t.Errorf("after a write that is off by %s, %d files remain", wrong, n)
		}

		for i := range time.Duration(10) {
			write((7 + i) * day)
		}
		if list := f.list(); len(list) != 9 || list[0].end.After(epoch.Add(17*day)) {
			t.Errorf("ten days after a write that is off by %s, the files are %v", wrong, list)
		}
	}
}

func TestBusyDiskHoldsUpNoMeasurement(t *testing.T) {
	s := New(t.TempDir())
	s.disk <- struct{}{} // as a long read or a hanging write does

	now := epoch
	for ; now.Before(epoch.Add(20 * time.Minute)); now = now.Add(FineStep) {
		s.Add(now, []Sample{cores(web, 1)})
	}
	if err := s.Fault(); !errors.Is(err, errStalled) {
		t.Errorf("the fault is %v", err)
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Read(ended, WindowSince(epoch, now), web); !errors.Is(err, context.Canceled) {
		t.Errorf("a reader that has gone gets %v", err)
	}

	<-s.disk
	if n := filled(t, s, epoch, now, 1); n != 19 {
		t.Errorf("%d points have waited in memory", n)
	}
}

func TestFrozenPeerKeepsItsPointsAndBlamesNoDisk(t *testing.T) {
	s := New(t.TempDir())
	now := run(s, epoch, 2*time.Minute, cores(web, 1)).Add(20 * time.Minute)

	s.disk <- struct{}{} // a reader has waited for the peer
	s.Add(now, []Sample{cores(web, 1)})
	<-s.disk
	s.Add(now.Add(FineStep), []Sample{cores(web, 1)})
	if err := s.Fault(); err != nil {
		t.Error(err)
	}

	now = run(s, now.Add(2*FineStep), FineStep, cores(web, 1))
	if n := filled(t, s, epoch, now, 1); n != 8+3 {
		t.Errorf("there are %d points", n)
	}
}
