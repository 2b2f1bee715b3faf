package observe

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle/finding"
)

func TestARareCheckRunsAgainSoonAfterAWarning(t *testing.T) {
	for severity, want := range map[string]int{"notice": 1, "warning": 2} {
		runs, now := 0, time.Unix(1e9, 0)
		l := newLocal([]Check{{Every: time.Hour, Run: func(context.Context) ([]*apiv1.Finding, error) {
			runs++
			return []*apiv1.Finding{{What: "mtu", Severity: severity}}, nil
		}}})

		for range 3 {
			l.look(t.Context(), "m1", func() time.Time { return now }, nil)
			now = now.Add(30 * time.Second)
		}
		if runs != want {
			t.Errorf("after a %s, it ran %d times in a minute, want %d", severity, runs, want)
		}
	}
}

func TestAChangeOfAnyCheckBeginsARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int64
		run := func(context.Context) ([]*apiv1.Finding, error) { runs.Add(1); return nil, nil }
		first, second := make(chan struct{}, 1), make(chan struct{}, 1)
		b := New(Config{
			Checks: []Check{{Changed: first, Run: run}, {Changed: second, Run: run}}, Now: time.Now,
			Machines: func(context.Context) (string, []string, error) { return "m1", nil, nil },
		})
		go func() { _ = b.Run(t.Context()) }()

		for i, changed := range []chan struct{}{first, second} {
			changed <- struct{}{}
			<-time.After(2 * shortestTick)
			if runs.Swap(0) == 0 {
				t.Errorf("a change of check %d has begun no round", i)
			}
		}
	})
}

func TestOnlyWhyProbesAndNamesItsObject(t *testing.T) {
	var probed []api.Key
	check := NewCheck("sites", 0, func(context.Context) ([]finding.Finding, error) { return nil, nil })
	check.Probe = func(_ context.Context, about api.Key) { probed = append(probed, about) }
	other := New(Config{
		Checks: []Check{check}, Now: time.Now, Machines: func(context.Context) (string, []string, error) { return "m2", nil, nil },
	})
	asked := New(Config{
		Now: time.Now, Call: other.Serve, Machines: func(context.Context) (string, []string, error) { return "m1", []string{"m2"}, nil },
	})

	shop := api.Key{Kind: "Site", Namespace: "default", Name: "shop"}
	other.Round(t.Context())
	err := errors.Join(asked.Refresh(t.Context(), Scope{All: true}), asked.Refresh(t.Context(), Scope{All: true, About: shop}))
	if err != nil || !slices.Equal(probed, []api.Key{shop}) {
		t.Errorf("probed %v: %v", probed, err)
	}
}

func TestTheCausesOfARareCheckExpire(t *testing.T) {
	l := newLocal([]Check{NewCheck("the load", time.Hour, func(context.Context) ([]finding.Finding, error) {
		return []finding.Finding{{Severity: finding.Notice, Layer: finding.Cause}, {Severity: finding.Notice}}, nil
	})})

	now := time.Unix(1e9, 0)
	for _, want := range []int{2, 2, 1} {
		l.look(t.Context(), "m1", func() time.Time { return now }, nil)
		if found, _ := l.current(); len(found) != want {
			t.Errorf("got %v, want %d findings", found, want)
		}
		now = now.Add(90 * time.Second)
	}
}
