package forks

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestALiftWarnsUnlessTheVotersHaveIt(t *testing.T) {
	cases := map[string]struct {
		refusals int // after the commit
		warns    bool
	}{"at once": {0, false}, "late": {3, false}, "cut off": {1_000_000, true}}

	for name, c := range cases {
		synctest.Test(t, func(t *testing.T) {
			refusals := 0
			w := Writer{
				Commit: func(context.Context, Change) (*apiv1.ApplyResponse, error) {
					refusals = c.refusals
					return &apiv1.ApplyResponse{}, nil
				},
				Confirm: func(context.Context, []api.Key) error {
					if refusals--; refusals >= 0 {
						return errors.New("too few voters answer")
					}
					return nil
				},
			}

			out, err := w.write(t.Context(), Change{Fork: "pr", DecidesEnd: true})
			if warns := strings.Contains(strings.Join(out.GetWarnings(), ""), "pr may still be deleted"); err != nil || warns != c.warns {
				t.Errorf("%s: got %v, %v", name, out.GetWarnings(), err)
			}
		})
	}
}
