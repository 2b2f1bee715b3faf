package logs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

type sender = func(*apiv1.LogLine) error

var (
	hasLog = &apiv1.LogLine{Stream: StreamCount, Line: []byte("0")}
	isLive = &apiv1.LogLine{Stream: StreamLive, TimeNs: 1}
)

func line(second int64, text string) *apiv1.LogLine {
	return &apiv1.LogLine{TimeNs: second * 1e9, Stream: "stdout", Line: []byte(text)}
}

// says returns a machine that sends lines, and then ends or stays silent.
func says(ends bool, lines ...*apiv1.LogLine) Machine {
	return Machine{HasPods: true, Read: func(ctx context.Context, _ Query, send sender) error {
		for _, l := range lines {
			if err := send(l); err != nil {
				return err
			}
		}
		if !ends {
			<-ctx.Done()
		}
		return ctx.Err()
	}}
}

// merged returns the texts of a stream. It ends the stream at the text "end".
func merged(t *testing.T, q Query, machines map[string]Machine) (texts []string, err error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	m := Merge{Query: q, Machines: func(context.Context) (map[string]Machine, error) { return machines, nil }}
	m.Send = func(l *apiv1.LogLine) error {
		if texts = append(texts, string(l.GetLine())); string(l.GetLine()) == "end" {
			cancel()
		}
		return nil
	}
	err = m.Run(ctx)
	return texts, err
}

func TestMachinesThatDoNotAnswerAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, err := merged(t, Query{}, map[string]Machine{
			"m1": says(true, hasLog, line(1, "a"), line(3, "c")),
			"m2": says(false, hasLog, line(2, "b")),
			"m3": {Absent: errors.New("it can't be reached")},
		})

		want := []string{
			"the lines of m3 are missing: it can't be reached", "a", "b", "the lines of m2 are missing: it does not answer in time", "c",
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if api.CodeOf(err) != api.MachineUnreachable || !strings.HasSuffix(err.Error(), "the pods on m2") {
			t.Errorf("it ends with %v", err)
		}
	})
}

func TestLiveLinesWaitForEarlierOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := Machine{Read: func(ctx context.Context, q Query, send sender) error {
			_ = send(isLive)
			<-time.After(hold / 2)
			return says(false, line(2, "first")).Read(ctx, q, send)
		}}
		got, _ := merged(t, Query{Follow: true}, map[string]Machine{"m1": says(false, hasLog, isLive, line(3, "end")), "m2": slow})
		if !slices.Equal(got, []string{"first", "end"}) {
			t.Errorf("got %q", got)
		}
	})
}

func TestAMachineThatComesBackRepeatsAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		flaky := Machine{Read: func(ctx context.Context, q Query, send sender) error {
			if q.Since.IsZero() {
				_ = says(true, hasLog, isLive, line(5, "a"), line(6, "b")).Read(ctx, q, send)
				return errors.New("cut off")
			}
			return says(false, hasLog, line(5, "a"), line(6, "b"), line(6, "c"), isLive, line(7, "end")).Read(ctx, q, send)
		}}
		got, _ := merged(t, Query{Follow: true, Tail: 1}, map[string]Machine{"m1": flaky})

		notices := len(got)
		got = slices.DeleteFunc(got, func(text string) bool { return strings.Contains(text, "m1") })
		if !slices.Equal(got, []string{"a", "b", "c", "end"}) || notices-len(got) != 2 {
			t.Errorf("got %q, and %d notices", got, notices-len(got))
		}
	})
}

func TestASlowReaderStopsTheMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent atomic.Int64
		endless := Machine{Read: func(_ context.Context, _ Query, send sender) (err error) {
			for err == nil {
				err = send(line(sent.Add(1), strings.Repeat("x", 1<<10)))
			}
			return err
		}}

		m := Merge{Machines: func(context.Context) (map[string]Machine, error) { return map[string]Machine{"m1": endless}, nil }}
		m.Send = func(l *apiv1.LogLine) error {
			<-time.After(time.Hour)
			return errors.New(l.GetStream())
		}
		if err := m.Run(t.Context()); err.Error() != "stdout" || sent.Load() > queueBytes>>10 {
			t.Errorf("%d lines were read ahead, and it ends with %v", sent.Load(), err)
		}
	})
}

func TestBadRequests(t *testing.T) {
	shop := &apiv1.Key{Namespace: "shop"}
	for want, req := range map[string]*apiv1.LogsRequest{
		"missing closing )": {All: true, Key: shop, Grep: "a("},
		"use at most":       {All: true, Key: shop, Grep: strings.Repeat("a", 1001)},
		"repeats too much":  {All: true, Key: shop, Grep: strings.Repeat("(?:.?){1000}", 80)},
		"name a pod":        {All: true},
		"set all":           {Key: shop, Labels: map[string]string{"a": "b"}},
	} {
		if _, err := Parse(req); api.CodeOf(err) != api.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", req, err, want)
		}
	}
}

func TestAMachineThatStallsIsNamed(t *testing.T) {
	for _, filler := range []*apiv1.LogLine{hasLog, isLive, {Stream: StreamBusy}, line(1, "too early")} {
		synctest.Test(t, func(t *testing.T) {
			stalling := Machine{Read: func(_ context.Context, _ Query, send sender) (err error) {
				for i := 0; i < 1000 && err == nil; i++ {
					err = send(filler)
					<-time.After(time.Second)
				}
				return err
			}}

			got, _ := merged(t, Query{Since: time.Unix(2, 0)}, map[string]Machine{"m1": says(true, hasLog, line(3, "a")), "m2": stalling})
			if !slices.Contains(got, "a") || !strings.Contains(strings.Join(got, "\n"), "the lines of m2 are missing") {
				t.Errorf("with %v: got %q", filler, got)
			}
		})
	}
}

func TestAFalseCountDisplacesNoLines(t *testing.T) {
	two := &apiv1.LogLine{Stream: StreamCount, Line: []byte("2")}
	for _, ends := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			got, _ := merged(t, Query{Tail: 2}, map[string]Machine{"m1": says(true, two, line(1, "a"), line(2, "b")), "m2": says(ends, two)})
			if len(got) != 3 || !strings.Contains(got[0], "m2") || !slices.Equal(got[1:], []string{"a", "b"}) {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestTheEndOfASearchResolvesItsNotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := Machine{Read: func(_ context.Context, _ Query, send sender) error {
			for range 10 {
				_ = send(&apiv1.LogLine{Stream: StreamBusy})
				<-time.After(time.Second)
			}
			return send(hasLog)
		}}

		var resolves []bool
		m := Merge{Machines: func(context.Context) (map[string]Machine, error) { return map[string]Machine{"m1": slow}, nil }}
		m.Send = func(l *apiv1.LogLine) error {
			resolves = append(resolves, l.GetResolves())
			return nil
		}
		if err := m.Run(t.Context()); err != nil || !slices.Equal(resolves, []bool{false, true}) {
			t.Errorf("got %v, %v", resolves, err)
		}
	})
}

func TestASingleMachineThatStallsIsNamed(t *testing.T) {
	for ends, want := range map[bool][]string{true: {"a"}, false: {"a", "waiting for m2"}} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			read := func(ctx context.Context, each sender) error { return says(ends, line(1, "a")).Read(ctx, Query{}, each) }
			err := BoundSilence(t.Context(), "m2", read, func(l *apiv1.LogLine) error {
				<-time.After(time.Hour) // a slow reader is no silence of the machine
				got = append(got, string(l.GetLine()))
				return nil
			})
			if !slices.Equal(got, want) || (err == nil) != ends || (!ends && api.CodeOf(err) != api.MachineUnreachable) {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
}
