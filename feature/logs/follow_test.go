package logs

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestOneLogResumesWithoutGapOrDuplicate(t *testing.T) {
	log := []*apiv1.LogLine{line(1, "a"), line(1, "b"), line(1, "c"), line(2, "d"), line(2, "e"), line(3, "f")}
	const lost, back = "the lines of m1 are missing: gone", "m1 answers again; the lines that were missing follow"

	for _, c := range []struct {
		tail, before int // before is the length of the log when the machine fails
		want         []string
	}{
		{0, 0, []string{lost, back, "a", "b", "c", "d", "e", "f"}},
		{0, 4, []string{"a", "b", "c", "d", lost, back, "e", "f"}},
		{1, 3, []string{"c", lost, back, "d", "e", "f"}},
		{2, 4, []string{"c", "d", lost, back, "e", "f"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			lengths := []int{c.before, 0, len(log)}
			read := func(_ context.Context, q Query, each sender) error {
				if !q.Follow {
					return api.Errorf(api.TimedOut, "only the lines show that the machine is back")
				}

				lines := log[:lengths[0]]
				if q.Tail > 0 {
					lines = lines[len(lines)-q.Tail:]
				}
				for _, l := range lines {
					_ = each(l) // it never fails
				}

				lengths = lengths[1:]
				if len(lengths) == 0 {
					return nil
				}
				return api.Errorf(api.MachineUnreachable, "gone")
			}

			var got []string
			err := Follow(t.Context(), "m1", Query{Follow: true, Tail: c.tail}, read, func(l *apiv1.LogLine) error {
				got = append(got, string(l.GetLine()))
				return nil
			})
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %q, %v, want %q", got, err, c.want)
			}
		})
	}
}

func TestOneLogResumesBeforeItsFirstLine(t *testing.T) {
	const lost, back = "the lines of m1 are missing: gone", "m1 answers again; the lines that were missing follow"

	for name, c := range map[string]struct{ old, missed, want []string }{
		"the tail is kept":           {[]string{"a", "b", "c"}, nil, []string{lost, back, "b", "c"}},
		"the tail leaves no gap":     {nil, []string{"a", "b", "c"}, []string{lost, back, "a", "b", "c"}},
		"the container says nothing": {nil, nil, []string{lost, back}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log []*apiv1.LogLine
			for i, text := range slices.Concat(c.old, c.missed) {
				at := time.Now().Add(time.Duration(2*(i-len(c.old))+1) * time.Millisecond)
				log = append(log, &apiv1.LogLine{TimeNs: at.UnixNano(), Line: []byte(text)})
			}

			returns := time.Now().Add(time.Minute)
			read := func(_ context.Context, q Query, each sender) error {
				if time.Now().Before(returns) {
					return api.Errorf(api.MachineUnreachable, "gone")
				}
				for i, l := range log {
					if q.Tail > 0 && i < len(log)-q.Tail {
						continue
					}
					if err := each(l); err != nil {
						return err
					}
				}
				return nil
			}

			var got []string
			err := Follow(t.Context(), "m1", Query{Follow: true, Tail: 2}, read, func(l *apiv1.LogLine) error {
				got = append(got, string(l.GetLine()))
				return nil
			})
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
			}
		})
	}
}

func TestALogThatResumesBeforeItsFirstLineAsksFromATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked []Query
		read := func(_ context.Context, q Query, _ sender) error {
			asked = append(asked, q)
			if len(asked) == 1 {
				return api.Errorf(api.MachineUnreachable, "gone")
			}
			return nil
		}

		err := Follow(t.Context(), "m1", Query{Follow: true}, read, func(*apiv1.LogLine) error { return nil })
		if since := asked[len(asked)-1].Since; err != nil || since.UnixMilli() != 1 {
			t.Errorf("it resumes from %v (%v), want the earliest time, so that the machine announces rotated lines", since, err)
		}
	})
}
