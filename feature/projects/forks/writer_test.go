package forks

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestAChangeOfTheEndFailsUnlessTheVotersHaveIt(t *testing.T) {
	const always = 1_000_000
	cases := map[string]struct {
		before, after int // how often the voters refuse, before and after the commit
		left          time.Duration
		want          string
	}{
		"at once":           {left: time.Hour, want: "written"},
		"a slow voter":      {after: 3, left: time.Hour, want: "written"},
		"cut off before":    {before: always, left: time.Hour, want: "refused"},
		"cut off meanwhile": {after: always, left: time.Hour, want: "not confirmed"},
		"overdue":           {left: -time.Second, want: "warned"},
	}

	for name, c := range cases {
		synctest.Test(t, func(t *testing.T) {
			refusals, got := c.before, "refused"
			w := Writer{
				Commit: func(context.Context, Change) (*apiv1.ApplyResponse, error) {
					refusals, got = c.after, "written"
					return &apiv1.ApplyResponse{}, nil
				},
				Confirm: func(context.Context, []api.Key) error {
					if refusals--; refusals >= 0 {
						return errors.New("too few voters answer")
					}
					return nil
				},
			}

			out, err := w.write(t.Context(), Change{Fork: "pr", OldEnd: time.Now().Add(c.left)})
			if strings.Contains(strings.Join(out.GetWarnings(), ""), "pr may still be deleted") {
				got = "warned"
			}
			if out != nil && err != nil {
				got = "not confirmed"
			}
			if got != c.want || (err != nil) != (got == "refused" || got == "not confirmed") {
				t.Errorf("%s: it was %s, with the error %v; want %s", name, got, err, c.want)
			}
		})
	}
}
