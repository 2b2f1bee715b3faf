package maintenance

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	apiv1 "starling.dev/starling/api/v1"
)

func TestConfirmWaitsForEachMachineThatAnswers(t *testing.T) {
	type response = apiv1.AwaitMaintenanceResponse
	both := view{holds: true, alive: []string{"m1", "m2"}}
	hangs := func(ctx context.Context, _ time.Duration) error {
		<-ctx.Done()
		return errors.New("no answer")
	}
	failsAtFirst := func(_ context.Context, since time.Duration) error {
		if since < time.Second {
			return errors.New("refused")
		}
		return nil
	}
	isOld := func(context.Context, time.Duration) error {
		return connect.NewError(connect.CodeUnimplemented, errors.New("old"))
	}

	for name, c := range map[string]struct {
		m2    func(context.Context, time.Duration) error
		later view // from the first second
		want  *response
		after time.Duration
	}{
		"a call is repeated":     {failsAtFirst, both, &response{}, time.Second},
		"a machine hangs":        {hangs, both, &response{Unconfirmed: []string{"m2: no answer"}}, confirmTime},
		"a peer is too old":      {isOld, both, &response{Unconfirmed: []string{"m2: old"}}, 0},
		"the switch is replaced": {hangs, view{alive: both.alive}, &response{Replaced: true}, time.Second},
		"a machine falls silent": {
			hangs, view{holds: true, alive: []string{"m1"}, silent: []string{"m2"}}, &response{Silent: []string{"m2"}}, time.Second,
		},
		"this one is cut off": {
			hangs, view{holds: true, isolated: true, alive: []string{"m1"}, silent: []string{"m2"}},
			&response{Isolated: true, Silent: []string{"m2"}}, time.Second,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			call := func(ctx context.Context, machine string) error {
				if machine == "m1" {
					return nil
				}
				return c.m2(ctx, time.Since(began))
			}
			look := func() (view, error) {
				if time.Since(began) < time.Second {
					return both, nil
				}
				return c.later, nil
			}

			got, err := confirm(t.Context(), call, look)
			if err != nil || !proto.Equal(got, c.want) || time.Since(began) != c.after {
				t.Errorf("%s: %v, %v after %v; want %v after %v", name, got, err, time.Since(began), c.want, c.after)
			}
		})
	}
}
